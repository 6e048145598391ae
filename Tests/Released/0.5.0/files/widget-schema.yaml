type: object
properties:
  spec: {type: object, properties: {size: {type: integer, minimum: 1}, text: {type: string}}}
  status: {type: object, properties: {phase: {type: string}}}
