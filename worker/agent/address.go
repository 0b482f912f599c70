package agent

import (
	"net/url"
	"os"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
)

// applyDefaults completes the variables of a spec: with the command's --iface, and then with the node's own. It reports
// whether it has passed over an optional --iface that this node lacks.
func applyDefaults(p *launch.Spec) (lacksIface bool, err error) {
	applyPreloadedNCCL(p)
	if p.Iface.Optional && !cluster.HasInterface(p.Iface.Names) {
		p.Iface, lacksIface = launch.Iface{}, true
	}
	return lacksIface, p.ApplyDefaults(settings.NCCLEnviron(), os.Getenv("HOME"))
}

// pickDataAddr returns the node's data address for a spec: the advertised one, unless the settings name interfaces
// or an address family.
func (a *agent) pickDataAddr(settings map[string]string) (cluster.Choice, error) {
	self := a.self
	if self.Follows {
		self = a.follow()
	}
	env := ncclenv.From(settings)
	w := cluster.AddrPreference{Names: env.SocketIfname, Family: env.SocketFamily, Toward: self.Want.Toward, Reached: self.Want.Reached}
	if w.Names == "" && w.Family == "" {
		return self.Choice, nil
	}
	ifs, err := cluster.Interfaces()
	if err != nil {
		return cluster.Choice{}, err
	}
	return cluster.Pick(ifs, w)
}

// dataInterface returns the interface that the jobs of a query's command would use, or "". The jobs report any error.
func (a *agent) dataInterface(query url.Values) string {
	p := launch.Spec{Settings: map[string]string{}, Iface: launch.IfaceOf(query)}
	if _, err := applyDefaults(&p); err != nil {
		return ""
	}
	choice, _ := a.pickDataAddr(p.Settings)
	return choice.Iface
}
