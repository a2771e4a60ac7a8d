<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="2" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="alpha">
        <instance_attributes id="alpha-instance_attributes">
          <nvpair name="rack" value="a" id="alpha-instance_attributes-rack"/>
        </instance_attributes>
      </node>
      <node id="2" uname="beta">
        <instance_attributes id="beta-instance_attributes">
          <nvpair name="rack" value="a" id="beta-instance_attributes-rack"/>
        </instance_attributes>
      </node>
      <node id="3" uname="gamma">
        <instance_attributes id="gamma-instance_attributes">
          <nvpair name="rack" value="b" id="gamma-instance_attributes-rack"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="web-ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="web-ip-instance_attributes">
          <nvpair name="ip" value="192.0.2.11" id="web-ip-instance_attributes-ip"/>
          <nvpair name="cidr_netmask" value="255.255.255.0" id="web-ip-instance_attributes-cidr_netmask"/>
        </instance_attributes>
      </primitive>
      <primitive id="web-server" class="systemd" type="nginx">
        <operations>
          <op name="monitor" interval="10" id="web-server-monitor-10"/>
        </operations>
      </primitive>
      <primitive id="pdu" class="stonith" type="fence_apc">
        <instance_attributes id="pdu-instance_attributes">
          <nvpair name="ip" value="198.51.100.9" id="pdu-instance_attributes-ip"/>
          <nvpair name="password" value="hunter2" id="pdu-instance_attributes-password"/>
          <nvpair name="pcmk_host_map" value="alpha:1;beta:2;gamma:3" id="pdu-instance_attributes-pcmk_host_map"/>
        </instance_attributes>
      </primitive>
      <group id="db">
        <primitive id="db-vg" class="ocf" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="db-vg-instance_attributes">
            <nvpair name="vgname" value="shop-data" id="db-vg-instance_attributes-vgname"/>
            <nvpair name="vg_access_mode" value="system_id" id="db-vg-instance_attributes-vg_access_mode"/>
          </instance_attributes>
        </primitive>
        <primitive id="db-fs" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="db-fs-instance_attributes">
            <nvpair name="device" value="/dev/mapper/shop--data-pg" id="db-fs-instance_attributes-device"/>
            <nvpair name="directory" value="/srv/db" id="db-fs-instance_attributes-directory"/>
            <nvpair name="fstype" value="xfs" id="db-fs-instance_attributes-fstype"/>
            <nvpair name="options" value="noatime" id="db-fs-instance_attributes-options"/>
          </instance_attributes>
        </primitive>
        <primitive id="db-ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="db-ip-instance_attributes">
            <nvpair name="ip" value="192.0.2.10" id="db-ip-instance_attributes-ip"/>
            <nvpair name="cidr_netmask" value="24" id="db-ip-instance_attributes-cidr_netmask"/>
            <nvpair name="nic" value="eth1" id="db-ip-instance_attributes-nic"/>
          </instance_attributes>
        </primitive>
        <primitive id="postgres" class="ocf" provider="heartbeat" type="pgsql">
          <instance_attributes id="postgres-instance_attributes">
            <nvpair name="pgdata" value="/srv/db/data" id="postgres-instance_attributes-pgdata"/>
            <nvpair name="start_opt" value="-p 5433" id="postgres-instance_attributes-start_opt"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="5min" interval="0" id="postgres-start-0"/>
            <op name="monitor" interval="15s" timeout="30s" id="postgres-monitor-15s"/>
          </operations>
          <meta_attributes id="postgres-meta_attributes">
            <nvpair name="migration-threshold" value="3" id="postgres-meta_attributes-migration-threshold"/>
            <nvpair name="failure-timeout" value="10min" id="postgres-meta_attributes-failure-timeout"/>
          </meta_attributes>
        </primitive>
      </group>
      <clone id="caches">
        <primitive id="cache" class="systemd" type="memcached"/>
      </clone>
      <clone id="gateways">
        <primitive id="gateway" class="ocf" provider="pacemaker" type="ping">
          <instance_attributes id="gateway-instance_attributes">
            <nvpair name="host_list" value="192.0.2.1" id="gateway-instance_attributes-host_list"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="db-at-home" rsc="db" score="500" node="beta"/>
      <rsc_location id="db-in-rack" rsc="db">
        <rule score="-INFINITY" id="db-in-rack-rule">
          <expression operation="ne" attribute="rack" value="a" id="db-in-rack-rule-expression"/>
        </rule>
      </rsc_location>
      <rsc_location id="no-cache" rsc="caches" score="-INFINITY" node="gamma"/>
      <rsc_location id="web-connected" rsc="web-server">
        <rule score="-INFINITY" id="web-connected-rule">
          <expression operation="defined" attribute="pingd" id="web-connected-rule-expression"/>
          <expression operation="lte" attribute="pingd" value="0" id="web-connected-rule-expression-0"/>
        </rule>
      </rsc_location>
      <rsc_location id="web-at-home" rsc="web-server" score="50" node="gamma"/>
      <rsc_colocation id="web-with-ip" score="INFINITY" rsc="web-server" with-rsc="web-ip"/>
      <rsc_colocation id="web-not-with-db" score="-INFINITY" rsc="web-ip" with-rsc="db"/>
      <rsc_order id="web-order" kind="Mandatory">
        <resource_set id="web-order-0">
          <resource_ref id="db"/>
          <resource_ref id="web-ip"/>
          <resource_ref id="web-server"/>
        </resource_set>
      </rsc_order>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair name="resource-stickiness" value="100" id="rsc-options-resource-stickiness"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair name="timeout" value="45" id="op-options-timeout"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status/>
</cib>
