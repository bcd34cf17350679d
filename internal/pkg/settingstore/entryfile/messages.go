package entryfile

import (
	"fmt"
	"net/http"

	"example.com/fairlead/api/client"
)

// Invalid returns the API's error for settings that are wrong.
func Invalid(format string, args ...any) error {
	return &client.Error{Status: http.StatusUnprocessableEntity, Code: "invalid_settings", Message: fmt.Sprintf(format, args...)}
}

// Wrong is like Invalid, for one field of the request.
func Wrong(field, format string, args ...any) error {
	return &client.Error{Status: http.StatusUnprocessableEntity, Code: "invalid_settings", Message: fmt.Sprintf(format, args...), Field: field}
}

// Unknown returns the API's error for an entry that does not exist.
func Unknown(format string, args ...any) error {
	return &client.Error{Status: http.StatusNotFound, Code: "unknown_entry", Message: fmt.Sprintf(format, args...)}
}

// Conflict returns the API's error for a change that the current state forbids.
func Conflict(code, format string, args ...any) error {
	return &client.Error{Status: http.StatusConflict, Code: code, Message: fmt.Sprintf(format, args...)}
}

// ChartOwned returns the error of an API that does not own its configuration. remedy says what to do with values.
func ChartOwned(remedy, values string) *client.ChartOwned {
	return &client.ChartOwned{
		Message: "nothing was changed, because the Helm chart or the flags of `fairlead api` own this setting: " + remedy,
		Values:  values,
	}
}

// Removed returns the verb that starts the message of a removal.
func Removed(dryRun bool) string {
	if dryRun {
		return "this removes"
	}
	return "removed"
}
