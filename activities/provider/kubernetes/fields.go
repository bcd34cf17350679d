package kubernetes

import (
	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/proxies/providertype"
)

// UsedFields implements provider.FieldUser.
func (*Provider) UsedFields() []provider.Field { return providertype.UsedFields[provider.Field](Type) }
