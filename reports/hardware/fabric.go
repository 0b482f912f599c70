package hardware

// FabricRemedy says what to do if the NVSwitch fabric of this model does not come up. Only a node with a baseboard runs the fabric
// manager itself. In a rack it is part of the switches' NMX Controller, and the service does not start on a tray (NVIDIA's MNNVL
// user guide). So the service is named only for a model that is known to need it.
func (g GPU) FabricRemedy() string {
	switch g.Form {
	case Board:
		return "start the fabric manager that matches the driver version (systemctl status nvidia-fabricmanager)"
	case Rack:
		return "check the rack's NVLink switches, whose NMX Controller runs the fabric manager for all trays"
	}
	return "check the fabric manager, which runs on the node of an HGX board (in the driver's version) or in the switches of an NVL72 rack"
}
