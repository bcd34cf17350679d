package main

import (
	"context"
	"fmt"
	"maps"
	"slices"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/server/common/persistence"
	"go.temporal.io/server/common/persistence/serialization"
	"go.temporal.io/server/common/persistence/sql/sqlplugin"
	"go.temporal.io/server/common/primitives"
	"go.temporal.io/server/common/searchattribute/sadefs"
	sqliteschema "go.temporal.io/server/schema/sqlite"
	"google.golang.org/protobuf/types/known/durationpb"
)

// prepareNamespace creates the namespace, or adds its missing search attributes. It does not change the
// retention of an existing namespace.
func prepareNamespace(ctx context.Context, db sqlplugin.DB, name string, o options) error {
	rows, err := db.SelectFromNamespace(ctx, sqlplugin.NamespaceFilter{Name: &name})
	if err == nil && len(rows) == 1 {
		return updateNamespace(ctx, db, rows[0], o.SearchAttributes)
	}
	// The SQLite plugin's error for a missing row is untyped, so it looks like any other error. Assume that the
	// namespace is missing. If the database is broken instead, the insert reports that.
	return createNamespace(ctx, db, name, o)
}

func createNamespace(ctx context.Context, db sqlplugin.DB, name string, o options) error {
	ns, err := sqliteschema.NewNamespaceConfig(clusterName, name, false, nil)
	if err != nil {
		return err
	}
	ns.Detail.Config.Retention = durationpb.New(o.Retention)
	ns.Detail.Config.CustomSearchAttributeAliases, _, err = addAliases(nil, o.SearchAttributes)
	if err != nil {
		return err
	}
	blob, err := serialization.NewSerializer().NamespaceDetailToBlob(ns.Detail)
	if err != nil {
		return fmt.Errorf("encode the namespace: %w", err)
	}
	id, err := primitives.ParseUUID(ns.Detail.GetInfo().GetId())
	if err != nil {
		return fmt.Errorf("parse the namespace ID: %w", err)
	}
	_, err = db.InsertIntoNamespace(ctx, &sqlplugin.NamespaceRow{
		ID: id, Name: name, Data: blob.GetData(), DataEncoding: blob.GetEncodingType().String(),
	})
	return err
}

func updateNamespace(ctx context.Context, db sqlplugin.DB, row sqlplugin.NamespaceRow, want map[string]enumspb.IndexedValueType) error {
	serializer := serialization.NewSerializer()
	detail, err := serializer.NamespaceDetailFromBlob(persistence.NewDataBlob(row.Data, row.DataEncoding))
	if err != nil {
		return fmt.Errorf("decode the namespace: %w", err)
	}
	aliases, changed, err := addAliases(detail.GetConfig().GetCustomSearchAttributeAliases(), want)
	if err != nil || !changed {
		return err
	}
	detail.Config.CustomSearchAttributeAliases = aliases
	blob, err := serializer.NamespaceDetailToBlob(detail)
	if err != nil {
		return fmt.Errorf("encode the namespace: %w", err)
	}
	row.Data, row.DataEncoding = blob.GetData(), blob.GetEncodingType().String()
	_, err = db.UpdateNamespace(ctx, &row)
	return err
}

// addAliases assigns a database column to each search attribute in want that has none. Temporal stores custom
// search attributes in a fixed set of typed columns, and an alias maps a column to an attribute name. addAliases
// returns a copy of the existing aliases (the parameter have) with the new ones added, and whether it added any.
func addAliases(have map[string]string, want map[string]enumspb.IndexedValueType) (map[string]string, bool, error) {
	columns := sadefs.GetDBIndexSearchAttributes(nil).CustomSearchAttributes
	aliases := maps.Clone(have)
	if aliases == nil {
		aliases = map[string]string{}
	}
	typeOf := map[string]enumspb.IndexedValueType{}
	for column, name := range aliases {
		typeOf[name] = columns[column]
	}
	changed := false
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if is, known := typeOf[name]; known {
			if is != want[name] {
				return nil, false, fmt.Errorf("search attribute %s has type %s and cannot be changed to %s", name, is, want[name])
			}
			continue
		}
		column, err := freeColumn(columns, aliases, want[name])
		if err != nil {
			return nil, false, fmt.Errorf("add search attribute %s: %w", name, err)
		}
		aliases[column] = name
		changed = true
	}
	return aliases, changed, nil
}

func freeColumn(columns map[string]enumspb.IndexedValueType, aliases map[string]string, t enumspb.IndexedValueType) (string, error) {
	used := 0
	for _, column := range slices.Sorted(maps.Keys(columns)) {
		if columns[column] != t {
			continue
		}
		if _, taken := aliases[column]; !taken {
			return column, nil
		}
		used++
	}
	return "", fmt.Errorf("all %d search attributes of type %s are used", used, t)
}
