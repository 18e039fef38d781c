# The name in the labels is not "barnabas", because the network policy opens the
# peer ports to such pods.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: barnabas-mirror
  labels: {app.kubernetes.io/name: barnabas-mirror}
spec:
  # Runners share the partitions, and old ones may overlap with new ones.
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: barnabas-mirror}
  template:
    metadata:
      labels: {app.kubernetes.io/name: barnabas-mirror}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: barnabas-mirror}
      containers:
        - name: mirror
          image: barnabas
          command: [barnabas]
          args: [mirror, run, primary]
          # Relative paths in source.properties then name files of the Secret.
          workingDir: /etc/barnabas-mirror
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: BARNABAS_BOOTSTRAP
              value: barnabas.$(POD_NAMESPACE).svc.cluster.local:9292
            - name: BARNABAS_SOURCE_CONFIG
              value: /etc/barnabas-mirror/source.properties
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: source, mountPath: /etc/barnabas-mirror, readOnly: true}
      volumes:
        - name: source
          secret: {secretName: barnabas-mirror, defaultMode: 0440}
