# yaml-language-server: $schema=../holdfast.schema.json
#
# Switches the previous owner off before the service starts. Install the package fence-agents on every node.
# Put in your own values, then run `holdfast apply -f power-fence.yaml`.
groups:
  - name: scheduler
    resources:
      - type: power-fence
        devices:
          - node: node1
            program: fence_ipmilan
            options: { ip: 10.0.0.1, username: ha, passwd_script: /etc/holdfast/bmc1 }
          - node: node2
            program: fence_ipmilan
            options: { ip: 10.0.0.2, username: ha, passwd_script: /etc/holdfast/bmc2 }
          - node: node3
            program: fence_ipmilan
            options: { ip: 10.0.0.3, username: ha, passwd_script: /etc/holdfast/bmc3 }
      - name: service
        type: systemd
        unit: scheduler.service
