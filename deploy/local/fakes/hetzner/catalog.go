package hetzner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"
)

const adminKey = 1

var (
	locationNames = []string{"fsn1", "nbg1", "hel1", "ash", "hil", "sin"}
	europe        = locationNames[:3]
)

// typeRow describes a server type. The prices are invented.
type typeRow struct {
	name, price, architecture, cpu string
	cores                          int
	locations                      []string
}

var typeRows = []typeRow{
	{"ccx13", "0.0300", "x86", "dedicated", 2, locationNames},
	{"cpx22", "0.0100", "x86", "shared", 2, locationNames},
	{"cx33", "0.0080", "x86", "shared", 4, europe},
	{"cx23", "0.0050", "x86", "shared", 2, europe},
	{"cax11", "0.0040", "arm", "shared", 2, europe},
}

// AddImage publishes a system image, such as "debian-14".
func (c *Cloud) AddImage(name string) {
	defer c.lock()()
	flavor, version, _ := strings.Cut(name, "-")
	for _, architecture := range []string{"x86", "arm"} {
		c.images = append(c.images, schema.Image{
			ID: c.nextID(), Name: &name, Type: "system", Status: "available", OSFlavor: flavor, OSVersion: &version,
			Architecture: architecture, DiskSize: 5, Created: new(now()), Labels: map[string]string{},
		})
	}
}

func (c *Cloud) listImages(req request) (reply, *schema.Error) {
	return page(req, "images", slices.DeleteFunc(slices.Clone(c.images), func(i schema.Image) bool {
		return !req.allows("type", i.Type) || !req.allows("status", i.Status)
	}))
}

func (c *Cloud) listTypes(req request) (reply, *schema.Error) {
	return page(req, "server_types", c.serverTypes())
}

func (c *Cloud) serverTypes() (types []schema.ServerType) {
	for i, row := range typeRows {
		t := schema.ServerType{ID: int64(i + 1), Name: row.name, Cores: row.cores, Memory: 4, Disk: 40, StorageType: "local", CPUType: row.cpu, Architecture: row.architecture}
		price := schema.Price{Net: row.price, Gross: row.price}
		for _, name := range row.locations {
			t.Locations = append(t.Locations, schema.ServerTypeLocation{ID: location(name).ID, Name: name, Available: !c.soldOut[name+"/"+row.name]})
			t.Prices = append(t.Prices, schema.PricingServerTypePrice{Location: name, PriceHourly: price, PriceMonthly: price, PricePerTBTraffic: price})
		}
		types = append(types, t)
	}
	return types
}

// resolve sets the location, type and image of a new server.
func (c *Cloud) resolve(s *server, body schema.ServerCreateRequest) *schema.Error {
	types := c.serverTypes()
	t := slices.IndexFunc(types, func(t schema.ServerType) bool { return t.Name == body.ServerType.Name })
	if t < 0 || !slices.Contains(typeRows[t].locations, body.Location) {
		return invalid("server_type")
	}
	image := slices.IndexFunc(c.images, func(i schema.Image) bool {
		return (i.ID == body.Image.ID || *i.Name == body.Image.Name) && i.Architecture == types[t].Architecture
	})
	if image < 0 {
		return invalid("image")
	}
	if c.soldOut[body.Location+"/"+types[t].Name] {
		return refuse("resource_unavailable", "server type %s is unavailable in %s", types[t].Name, body.Location)
	}
	s.Location, s.ServerType, s.Image = location(body.Location), types[t], new(c.images[image])
	return nil
}

func listKeys(req request) (reply, *schema.Error) {
	var keys []schema.SSHKey
	if req.allows("name", "admin") {
		keys = append(keys, schema.SSHKey{ID: adminKey, Name: "admin", Labels: map[string]string{}})
	}
	return page(req, "ssh_keys", keys)
}

func location(name string) schema.Location {
	return schema.Location{ID: int64(slices.Index(locationNames, name) + 1), Name: name, Description: fmt.Sprint("Fake ", name), NetworkZone: "eu-central"}
}
