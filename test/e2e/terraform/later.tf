# The fields that Consul has had only since 1.8.
variable "public_key" {}

resource "consul_acl_auth_method" "jwt" {
  for_each       = toset(["local", "global"])
  name           = "jwt-${each.key}"
  type           = "jwt"
  display_name   = "CI"
  description    = "For jobs"
  max_token_ttl  = "90m"
  token_locality = each.key
  config_json = jsonencode({
    JWTValidationPubKeys = [var.public_key]
    JWTSupportedAlgs     = "ES256"
    BoundAudiences       = ["z", "a"]
    ClaimMappings        = { sub = "subject" }
    ListClaimMappings    = {}
    ClockSkewLeeway      = "90s"
    ExpirationLeeway     = 0
  })
}

resource "consul_acl_binding_rule" "templated" {
  auth_method = consul_acl_auth_method.jwt["local"].name
  selector    = "value.subject == \"ci\""
  bind_type   = "templated-policy"
  bind_name   = "builtin/service"
  bind_vars { name = "$${value.subject}" }
}

resource "consul_acl_role" "ordered" {
  name     = "ordered"
  policies = [consul_acl_policy.shop.name, "builtin/global-read-only"]
  dynamic "node_identities" {
    for_each = ["z", "a"]
    content {
      node_name  = node_identities.value
      datacenter = "dc1"
    }
  }
  templated_policies {
    template_name = "builtin/service"
    datacenters   = ["west", "dc1"]
    template_variables { name = "web" }
  }
  templated_policies { template_name = "builtin/dns" }
}

resource "consul_acl_token" "ordered" {
  policies = ["builtin/global-read-only"]
  dynamic "service_identities" {
    for_each = ["z", "a"]
    content {
      service_name = service_identities.value
      datacenters  = ["west", "dc1"]
    }
  }
  node_identities {
    node_name  = "z"
    datacenter = "west"
  }
  node_identities {
    node_name  = "a"
    datacenter = "dc1"
  }
  templated_policies {
    template_name = "builtin/node"
    template_variables { name = "z" }
  }
  templated_policies { template_name = "builtin/dns" }
}

resource "consul_prepared_query" "targets" {
  name    = "targets"
  service = "cache"
  failover {
    targets { datacenter = "west" }
    targets { datacenter = "east" }
  }
}
