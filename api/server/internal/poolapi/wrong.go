package poolapi

import (
	"fmt"
	"net/http"

	"example.com/fairlead/api/server/internal/httpapi"
)

// wrong refuses one field of the request.
func wrong(field, format string, args ...any) error {
	return &httpapi.Error{Status: http.StatusUnprocessableEntity, Code: "invalid_pool", Message: fmt.Sprintf(format, args...), Field: field}
}
