package mask

import "regexp"

// maxLetters is how many one-character words a public line may have. More may be a secret, spelled out.
const maxLetters = 4

var word = regexp.MustCompile(`[\pL\pN]+`)

// PublicWords are the words of a render's public inputs, such as the chart's files. They decide what is shown where an
// altered render has no counterpart to compare with, for example because it failed.
type PublicWords struct{ public, secret map[string]bool }

// NewPublicWords returns an empty Words.
func NewPublicWords() *PublicWords {
	return &PublicWords{public: map[string]bool{}, secret: map[string]bool{}}
}

// Add adds the words of a public text.
func (w *PublicWords) Add(text string) {
	for _, one := range word.FindAllString(text, -1) {
		w.public[one] = true
	}
}

// addSecret overrides Add for the words of a secret, which a chart may contain as its default password.
func (w *PublicWords) addSecret(text string) {
	for _, one := range word.FindAllString(text, -1) {
		w.secret[one] = len(one) >= minSearched
	}
}

// Among returns the secrets that consist only of public words.
func (w *PublicWords) Among(secrets [][]byte) (public []string) {
	withoutSecrets := PublicWords{public: w.public}
	for _, secret := range secrets {
		if text := string(secret); word.MatchString(text) && withoutSecrets.isPublic(text) {
			public = append(public, text)
		}
	}
	return public
}

// isPublic reports whether line consists of public words that are not part of a secret.
func (w *PublicWords) isPublic(line string) bool {
	words := word.FindAllString(line, -1)
	letters := 0
	for _, one := range words {
		if !w.public[one] || w.secret[one] {
			return false
		}
		if len(one) == 1 {
			letters++
		}
	}
	return letters <= maxLetters && (len(words) > 0 || len(line) < minSearched)
}
