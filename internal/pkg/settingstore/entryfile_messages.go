package settingstore

import (
	"fmt"
	"net/http"

	"example.com/fairlead/api/client"
)

// InvalidError returns the API's error for settings that are wrong.
func InvalidError(format string, args ...any) error {
	return &client.Error{Status: http.StatusUnprocessableEntity, Code: "invalid_settings", Message: fmt.Sprintf(format, args...)}
}

// FieldError is like InvalidError, for one field of the request.
func FieldError(field, format string, args ...any) error {
	return &client.Error{Status: http.StatusUnprocessableEntity, Code: "invalid_settings", Message: fmt.Sprintf(format, args...), Field: field}
}

// UnknownError returns the API's error for an entry that does not exist.
func UnknownError(format string, args ...any) error {
	return &client.Error{Status: http.StatusNotFound, Code: "unknown_entry", Message: fmt.Sprintf(format, args...)}
}

// ConflictError returns the API's error for a change that the current state forbids.
func ConflictError(code, format string, args ...any) error {
	return &client.Error{Status: http.StatusConflict, Code: code, Message: fmt.Sprintf(format, args...)}
}

// ChartOwnedError returns the error of an API that does not own its configuration. remedy says what to do with values.
func ChartOwnedError(remedy, values string) *client.ChartOwned {
	return &client.ChartOwned{
		Message: "nothing was changed, because the Helm chart or the flags of `fairlead api` own this setting: " + remedy,
		Values:  values,
	}
}

// RemovedVerb returns the verb that starts the message of a removal.
func RemovedVerb(dryRun bool) string {
	if dryRun {
		return "this removes"
	}
	return "removed"
}
