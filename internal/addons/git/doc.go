// Package git reads from and commits to git repositories over HTTPS, over SSH and on local
// paths. It needs no git binary and no working tree.
//
// Start at Reader in git.go, which resolves a revision and returns its files from a cached clone (cache.go, tree.go).
// Reader.Open in repo.go returns a Repo, which also reads history (history.go) and commits (commit.go, push.go).
// access.go turns a Secret into credentials. Only workingcopy.go, which serves commands, may run the git program.
package git
