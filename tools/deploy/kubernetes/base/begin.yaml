# Makes the controllers the first voters if all of them answer and all are
# empty. On an existing cluster it changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: barnabas-begin
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: begin
spec:
  # A Job cannot be changed. It is deleted when it has finished, so that
  # `kubectl apply` accepts another image.
  ttlSecondsAfterFinished: 0
  backoffLimit: 1000
  template:
    metadata:
      labels:
        app.kubernetes.io/name: barnabas
        app.kubernetes.io/component: begin
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: begin
          image: barnabas
          command: [barnabas, quorum, begin]
          args: [--config, /etc/barnabas/controller.yaml, --wait, --timeout, 5m]
          envFrom:
            - configMapRef: {name: barnabas-environment}
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: $(POD_NAMESPACE).svc.$(CLUSTER_DOMAIN)
            - name: BARNABAS_CFG_CLUSTER__ID
              valueFrom: {configMapKeyRef: {name: barnabas-cluster, key: id}}
            - name: BARNABAS_CFG_CLUSTER__CONTROLLERS
              value: "1@barnabas-controller-0.barnabas-controller.$(DOMAIN):9293,\
                2@barnabas-controller-1.barnabas-controller.$(DOMAIN):9293,\
                3@barnabas-controller-2.barnabas-controller.$(DOMAIN):9293"
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/barnabas, readOnly: true}
      volumes:
        - name: config
          configMap: {name: barnabas-controller}
