podManagementPolicy: OrderedReady
# The text of the option file.
mariadbConfiguration: ""
galera:
  bootstrap:
    forceBootstrap: false
    bootstrapFromNode: 0
    forceSafeToBootstrap: false
