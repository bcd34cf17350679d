package checker

import (
	"slices"
	"strings"
)

// listCount is the number of lists in a description, including its footer. Each may take an equal share of the space, and
// the diff gets the rest.
const listCount = 7

// Markdown returns a pull request's description of at most `space` bytes. What is unknown comes first, and then
// what cannot be undone. basis says what the description was computed for. If anything is cut, it also names
// command, which must print the whole diff in a working copy of the pull request.
func (d *Description) Markdown(basis, command string, space int) string {
	var unknown, out string

	for _, message := range d.Unknown {
		unknown += "- " + strings.ReplaceAll(strings.TrimSpace(message), "\n", "\n  ") + "\n"
	}

	lists := []*block{
		{summary: "<b>Not shown: the merge may do more than this description says</b>", text: unknown},
		{summary: "<b>What the sync deletes, replaces or refuses</b>", text: d.destructive},
		{summary: "<b>Settings and encrypted files that change</b>", text: d.settings},
		{summary: "<b>Hooks that the sync runs</b>", text: d.hooks},
		{summary: "What the sync creates, updates or retains", text: d.writes},
		{summary: "Notes", text: d.notes},
	}
	for _, b := range lists {
		b.language = "text"
		b.fit(space/listCount, true)
		out += b.shown
	}

	if unknown+d.destructive+d.hooks+d.writes+d.diff == "" {
		out = "\nThe merge changes no object, and runs no hook.\n" + out
	}

	footer := block{summary: "Computed for", language: "text", text: basis}
	footer.fit(space/listCount, true)

	changes := block{summary: "Diff", language: "diff", text: d.diff}
	changes.fit(space-len(out)-len(footer.shown), false)

	if changes.cut || slices.ContainsFunc(lists, func(b *block) bool { return b.cut }) {
		footer.text = "Some lines are cut. For the whole diff, check out this pull request and run:\n  " + command + "\n\n" + basis
		footer.fit(space/listCount, true)

		changes.shown = ""
		changes.fit(space-len(out)-len(footer.shown), false)
	}

	return out + changes.shown + footer.shown
}
