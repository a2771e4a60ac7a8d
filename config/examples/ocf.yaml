# yaml-language-server: $schema=../holdfast.schema.json
#
# An OCF agent, as Pacemaker uses it. Install the package resource-agents on every node.
# Put in your own values, then run `holdfast apply -f ocf.yaml`.
groups:
  - name: jobs
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/jobs
        options: [noatime]
      - name: crontab
        type: ocf
        agent: heartbeat:symlink
        parameters: { link: /etc/cron.d/jobs, target: /srv/jobs/crontab }
