package console

// EditableFields returns the names of the visible inputs of each form at /forms/NAME.
func EditableFields() map[string][]string {
	all := map[string][]string{}

	for name, f := range forms {
		all[name] = nil

		for _, input := range f.Fields {
			if input.Kind != asHidden {
				all[name] = append(all[name], input.Name)
			}
		}
	}

	return all
}
