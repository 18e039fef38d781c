# The bootstrap address of clients. Brokers advertise only the names of their
# pods, never this address.
apiVersion: v1
kind: Service
metadata:
  name: barnabas
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: broker
spec:
  selector:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: broker
  ports:
    - {name: client, port: 9292, targetPort: client}
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: schemas, port: 8081, targetPort: schemas}
---
# The next two give each pod a name. Nodes must reach each other before they can
# become ready.
apiVersion: v1
kind: Service
metadata:
  name: barnabas-broker
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: broker
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: broker
  ports:
    - {name: client, port: 9292, targetPort: client}
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: schemas, port: 8081, targetPort: schemas}
    - {name: peer, port: 9293, targetPort: peer}
    - {name: http, port: 9294, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: barnabas-controller
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: controller
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: controller
  ports:
    - {name: peer, port: 9293, targetPort: peer}
    - {name: http, port: 9294, targetPort: http}
