# The name in the labels is not "barnabas", because the network policy opens the
# peer ports to such pods.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: barnabas-console
  labels: {app.kubernetes.io/name: barnabas-console}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: barnabas-console}
  template:
    metadata:
      labels: {app.kubernetes.io/name: barnabas-console}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: console
          image: barnabas
          command: [barnabas]
          args: [console, --shared, --behind-proxy, "--listen=[::]:9290"]
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: BARNABAS_BOOTSTRAP
              value: barnabas.$(POD_NAMESPACE).svc.cluster.local:9292
            - {name: BARNABAS_CACERT, value: /etc/barnabas-console/ca.crt}
          ports:
            - {name: console, containerPort: 9290}
          readinessProbe:
            httpGet: {path: /livez, port: console}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 6Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: ca, mountPath: /etc/barnabas-console, readOnly: true}
            - {name: queries, mountPath: /tmp}
      volumes:
        - name: ca
          configMap: {name: barnabas-ca}
        - name: queries
          emptyDir: {sizeLimit: 16Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: barnabas-console
  labels: {app.kubernetes.io/name: barnabas-console}
spec:
  selector: {app.kubernetes.io/name: barnabas-console}
  ports:
    - {name: console, port: 9290, targetPort: console}
