package render

import (
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/text"
)

// maxMessage limits the length of an error message in bytes. The error for a recursive include lists a thousand
// templates.
const maxMessage = 4096

// redactError redacts err and truncates its middle, which preserves the operation and the cause.
func redactError(err error, secrets mask.Mask) error {
	return secrets.Error(err, func(s string) string { return text.Middle(s, maxMessage) })
}
