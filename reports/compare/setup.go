package compare

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// ChangeText formats a change of speed as the tables of a comparison do.
func ChangeText(change float64) string { return changeText(change) }

// A Setup is what an acceptance has recorded about its nodes and their settings.
type Setup struct {
	Inventory record.Inventory // from its report; nil: that of the results
	Results   []record.Result
	Names     nodename.Renames // for the nodes that the other acceptance names differently
}

// SetupDifferences compares the inventories and NCCL's variables of two acceptances. unrecorded names, for each, the items that only
// the other has.
func SetupDifferences(a, b Setup) (differ []Differ, unrecorded [2][]string) {
	inventories := []record.Inventory{a.inventory(), b.inventory()}
	var c Comparison
	c.addInventoryDifferences(inventories)
	for _, name := range itemNames(inventories) {
		for side, inventory := range inventories {
			if len(valuesOfItem(inventory, name)) == 0 {
				unrecorded[side] = append(unrecorded[side], name)
			}
		}
	}
	for _, engine := range []string{record.NCCLEngine, record.NativeEngine} {
		c.addVariableDifferences(a.collectivesOn(engine), b.collectivesOn(engine))
	}
	return c.Differ, unrecorded
}

func (s Setup) inventory() record.Inventory {
	if s.Inventory != nil {
		return record.RenamedInventory(s.Inventory, s.Names)
	}
	return record.RenamedInventory(inventoryOf(samplesOf(s.Results)), s.Names)
}

// collectivesOn returns the collectives of one engine. Unlike the tests of devices, they record NCCL's variables.
func (s Setup) collectivesOn(engine string) Input {
	return Input{Samples: sliceutil.Filter(samplesOf(s.Results), func(r Sample) bool {
		return r.Engine == engine && !r.IsPairOrDeviceTest()
	})}
}

// addVariableDifferences adds the variables that differ between the results of one engine.
func (c *Comparison) addVariableDifferences(a, b Input) {
	if len(a.Samples) == 0 || len(b.Samples) == 0 {
		return
	}
	sides := []Input{a, b}
	for _, name := range settingNames(sides) {
		values := sliceutil.Map(sides, func(s Input) string {
			all := sliceutil.Map(s.Samples, func(r Sample) string { return dimension(&r, name) })
			return strings.Join(slices.Compact(slices.Sorted(slices.Values(all))), ", ")
		})
		// The native engine records every variable that its release knows, set or not.
		isUnknownToOne := a.Samples[0].Engine == record.NativeEngine && slices.Contains(values, unset)
		if values[0] != values[1] && !isUnknownToOne && !c.differsIn(name) {
			c.Differ = append(c.Differ, Differ{What: name, Values: values})
		}
	}
}
