---
argument_specs:
  main:
    short_description: Create the CA and give the host a certificate for each of its roles
    options:
      cairn_ca_host:
        type: str
        default: localhost
        description: The host that keeps the CA. It needs the package cairn-tools.
      cairn_ca_dir:
        type: str
        description: The directory of the CA on that host. The default is ca, next to the inventory.
      cairn_renew_certificates:
        type: bool
        default: false
        description: Replaces existing certificates with new ones.
