<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="9" num_updates="0" admin_epoch="0" cib-last-written="Tue Dec 29 05:02:54 2026" update-origin="db1" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="shop"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="db1"/>
      <node id="2" uname="db2"/>
      <node id="3" uname="db3">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-standby" name="standby" value="on"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <clone id="shop-clone">
        <primitive id="shop" class="ocf" type="galera" provider="heartbeat">
          <instance_attributes id="shop-instance_attributes">
            <nvpair id="shop-instance_attributes-check_passwd" name="check_passwd" value="check-secret"/>
            <nvpair id="shop-instance_attributes-check_user" name="check_user" value="clustercheck"/>
            <nvpair id="shop-instance_attributes-log" name="log" value="/var/log/mysql/shop.log"/>
            <nvpair id="shop-instance_attributes-wsrep_cluster_address" name="wsrep_cluster_address" value="gcomm://db1,db2,db3"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="120s" id="shop-demote-interval-0s"/>
            <op name="monitor" interval="20s" timeout="60s" id="shop-monitor-interval-20s"/>
            <op name="monitor" role="Promoted" interval="10s" timeout="60s" id="shop-monitor-interval-10s"/>
            <op name="monitor" role="Unpromoted" interval="15s" timeout="60s" id="shop-monitor-interval-15s"/>
            <op name="promote" interval="0s" timeout="300s" id="shop-promote-interval-0s"/>
            <op name="start" interval="0s" timeout="120s" id="shop-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="shop-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="shop-clone-meta_attributes">
          <nvpair id="shop-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="shop-clone-meta_attributes-promoted-max" name="promoted-max" value="3"/>
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="cli-ban-shop-clone-on-db3" rsc="shop-clone" role="Started" node="db3" score="-INFINITY"/>
    </constraints>
  </configuration>
</cib>
