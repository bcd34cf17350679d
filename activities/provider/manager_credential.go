package provider

import (
	"cmp"
	"context"
	"os"
	"reflect"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/settingstore"
)

// replaceCredential checks a provider's new credential, and only then stores it in file and deletes the old one.
func (m *FileManager) replaceCredential(ctx context.Context, spec api.ProviderSpec, file string) (change api.Change, err error) {
	bare := api.ProviderSpec{Name: spec.Name, Type: spec.Type, Credential: spec.Credential, AccessKeyID: spec.AccessKeyID}
	spec.ReplaceCredential = false
	if !reflect.DeepEqual(spec, bare) {
		return change, settingstore.InvalidError("replacing a credential changes no other setting, so give only the name, the type and the credential")
	}
	_, credential, err := entryOf(spec, file, "")
	if err != nil {
		return change, err
	}
	if m.Registry == nil {
		return change, settingstore.ChartOwnedError("update the Secret that holds the credential of "+spec.Name, "")
	}
	var candidate []byte
	var old string

	replace := func(l *settingstore.EntryList) error {
		i := l.Index(func(name string) bool { return name == spec.Name })
		if i < 0 || settingstore.YAMLField(l.Entries()[i], spec.Type) == nil {
			return settingstore.UnknownError("the providers file has no provider of that name and type; `fairlead provider ls` lists them")
		}
		key := "credentialsFile"
		if spec.Type == api.ProviderHetzner {
			key = "tokenFile"
		}
		old = credentialFileOf(l.Entries()[i])

		value, err := settingstore.YAMLNode(file)
		if err == nil {
			l.SetIn(settingstore.YAMLField(l.Entries()[i], spec.Type), key, value)
		}
		old = m.disposable(old, l)
		candidate = l.Text()
		return err
	}
	if err := m.file().Edit(true, replace); err != nil {
		return change, err
	}
	if err = store(file, credential); err == nil {
		change, err = m.check(ctx, candidate, spec)
	}
	if err == nil {
		err = m.checkSameAccount(ctx, candidate, spec.Name)
	}
	if err == nil {
		err = m.file().Edit(false, replace)
	}
	if err != nil {
		_ = os.Remove(file) // it may not exist
		return change, err
	}
	m.Registry.Reload()
	_ = os.Remove(old) // there may be none
	change.Message = "replaced the credential of provider " + spec.Name + ", which passed its check"
	return change, nil
}

// checkSameAccount refuses a credential that sees none of a provider's instances. Those would be recreated in the
// other account, and continue to be billed in this one.
func (m *FileManager) checkSameAccount(ctx context.Context, candidate []byte, name string) error {
	use, err := m.use(ctx)
	providers, previewErr := m.Registry.Preview(candidate)
	if err := cmp.Or(err, previewErr); err != nil || !use.created[name] {
		return err
	}
	listing, err := providers[name].List(ctx)
	if err != nil || len(listing.Instances) == 0 {
		return settingstore.InvalidError("the credential lists none of the instances of provider %s, and nothing was changed: it must be for the same account or project", name)
	}
	return nil
}
