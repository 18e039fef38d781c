- op: add
  path: /spec/ingress/-
  value:
    ports:
      - port: external
      - port: kafka-external
