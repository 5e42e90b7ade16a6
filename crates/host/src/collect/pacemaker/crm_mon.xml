<pacemaker-result api-version="2.25" request="crm_mon --output-as=xml --include=all">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2026-12-29 05:08:58Z"/>
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="db3" id="3" with_quorum="true" mixed_version="false"/>
    <last_update time="Tue Dec 29 05:08:58 2026"/>
    <last_change time="Tue Dec 29 05:02:54 2026" user="root" client="cibadmin" origin="db1"/>
    <nodes_configured number="3"/>
    <resources_configured number="3" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="false" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
    <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
    <node name="db3" id="3" online="true" standby="true" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="0" type="member"/>
  </nodes>
  <resources>
    <clone id="shop-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="shop" resource_agent="ocf:heartbeat:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="shop" resource_agent="ocf:heartbeat:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <resource id="shop" resource_agent="ocf:heartbeat:galera" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    </clone>
  </resources>
  <node_attributes>
    <node name="db1">
      <attribute name="master-shop" value="100"/>
    </node>
    <node name="db2">
      <attribute name="master-shop" value="100"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="db2">
      <resource_history id="shop" orphan="false" migration-threshold="1000000" fail-count="1" last-failure="Tue Dec 29 05:02:59 2026">
        <operation_history call="13" task="monitor" rc="7" rc_text="not running" interval="10000ms" last-rc-change="Tue Dec 29 05:02:59 2026" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="18" task="promote" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 05:03:02 2026" exec-time="4508ms" queue-time="0ms"/>
        <operation_history call="19" task="monitor" rc="8" rc_text="promoted" interval="10000ms" last-rc-change="Tue Dec 29 05:03:06 2026" exec-time="110ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="db3">
      <resource_history id="shop" orphan="false" migration-threshold="1000000">
        <operation_history call="13" task="monitor" rc="8" rc_text="promoted" interval="10000ms" last-rc-change="Tue Dec 29 05:02:09 2026" exec-time="104ms" queue-time="0ms"/>
        <operation_history call="16" task="stop" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 05:02:54 2026" exec-time="247ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="db1">
      <resource_history id="shop" orphan="false" migration-threshold="1000000">
        <operation_history call="8" task="promote" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 05:01:50 2026" exec-time="5627ms" queue-time="0ms"/>
        <operation_history call="9" task="monitor" rc="8" rc_text="promoted" interval="10000ms" last-rc-change="Tue Dec 29 05:01:56 2026" exec-time="221ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <failures>
    <failure op_key="shop_monitor_10000" node="db2" exitstatus="not running" exitreason="" exitcode="7" call="13" status="complete" last-rc-change="2026-12-29 05:02:59Z" queued="0" exec="0" interval="10000" task="monitor"/>
  </failures>
  <bans>
    <ban id="cli-ban-shop-clone-on-db3" resource="shop-clone" node="db3" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
