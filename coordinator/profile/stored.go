package profile

import (
	"fmt"
	"strings"

	"busbw/reports/record"
)

// ForRun returns the profile as a run stores it, or nil for nil. network is the value of --network.
func (p *Profile) ForRun(network string) (*record.RunProfile, error) {
	switch {
	case p == nil:
		return nil, nil
	case p.Implied:
		return &record.RunProfile{Network: network}, nil
	case p.auto:
		return &record.RunProfile{Flag: Auto, Network: network}, nil
	}
	text, err := p.YAML()
	if err != nil {
		return nil, fmt.Errorf("store profile %s with the results: %w", p.Name, err)
	}
	return &record.RunProfile{Flag: p.Selector, YAML: string(text), Network: network}, nil
}

// OfRun returns the profile that a run has stored.
func OfRun(stored record.RunProfile) (p *Profile, err error) {
	if stored.YAML == "" {
		p = NewAuto()
		p.Implied = stored.Flag == ""
	} else {
		if p, err = Parse(strings.NewReader(stored.YAML), "in the results"); err != nil {
			return nil, err
		}
		p.Selector = stored.Flag
	}
	if stored.Network == "" {
		return p, nil
	}
	n, err := ParseNetwork(stored.Network)
	if err != nil {
		return nil, fmt.Errorf("the network in the results: %w", err)
	}
	return p.WithNetwork(n), nil
}
