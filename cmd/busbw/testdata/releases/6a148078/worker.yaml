# Defaults for every busbw command on this machine. Flags and BUSBW_… environment variables override them.

# The cluster's secret, the same on every node: openssl rand -hex 32 > /etc/busbw/key
# Owner root:busbw, mode 640, so that the service and members of group busbw can read it.
secret-file: /etc/busbw/key

# Cluster members to join through. Every node may have the same list, including the listed nodes.
# join: [gpu-01, gpu-02]

# Interfaces to pick this machine's address from, or the address itself.
# iface: ib0
# advertise: 192.0.2.7

# Ports to use in addition to 7946, for firewall rules.
# data-ports: 7950-7999
