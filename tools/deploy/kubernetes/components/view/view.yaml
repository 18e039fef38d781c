# The name in the labels is not "barnabas", because the network policy opens the
# peer ports to such pods.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: barnabas-view
  labels: {app.kubernetes.io/name: barnabas-view}
spec:
  # A view has one runner, so the old pod must end before the new one starts.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: barnabas-view}
  template:
    metadata:
      labels: {app.kubernetes.io/name: barnabas-view}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: view
          image: barnabas
          command: [barnabas]
          args:
            - view
            - run
            - /etc/barnabas-view/view.sql
            - --db=/var/lib/barnabas-view/clicks.db
            - --publish=counts=click-counts
            - --dead-letter=clicks-failed
            - --no-progress
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: BARNABAS_BOOTSTRAP
              value: barnabas.$(POD_NAMESPACE).svc.cluster.local:9292
            - {name: SQLITE_TMPDIR, value: /var/lib/barnabas-view}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: statements, mountPath: /etc/barnabas-view, readOnly: true}
            - {name: tables, mountPath: /var/lib/barnabas-view}
      volumes:
        - name: statements
          configMap: {name: barnabas-view}
        - name: tables
          persistentVolumeClaim: {claimName: barnabas-view}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: barnabas-view
  labels: {app.kubernetes.io/name: barnabas-view}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
