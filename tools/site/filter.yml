# The classes that protoc generates would outnumber all others. The .proto files document them.
apiRules:
  - exclude:
      uidRegex: ^(Etcd\.Protocol\.(?!Errors|Wire)|Google\.Api|Grpc\.Health)
  # Every page would list them.
  - exclude:
      uidRegex: ^System\.Object$
      type: Type
