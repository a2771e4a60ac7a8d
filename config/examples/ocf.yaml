# yaml-language-server: $schema=../holdfast.schema.json
#
# An OCF agent, as Pacemaker uses it. Install the package resource-agents on every node.
# Put in your own values, then run `holdfast apply -f ocf.yaml`.
groups:
  - name: jobs
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1 # cat /sys/block/sdX/device/wwid
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/jobs
          type: ext4
          options: [noatime]
      - name: crontab
        type: ocf
        needs: [data]
        parameters:
          agent: heartbeat:symlink
          parameters: { link: /etc/cron.d/jobs, target: /srv/jobs/crontab }
