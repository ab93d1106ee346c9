'{{ range service "web" }}server {{ .Name }} {{ .Address }}:{{ .Port }};{{ end }}': server web 10.0.0.1:80;server web 10.0.0.2:85;
'{{ range service "shop" }}x{{ else }}none{{ end }}': none
'{{ range service "web@dc1" }}{{ .ID }} {{ end }}': "web1 web5 "
'{{ range service "v1.2.web" }}{{ .ID }} {{ end }}': "web1 web5 "
'{{ range service "blue.web|any" }}{{ .ID }} {{ end }}': "web1 web2 "
'{{ range service "blue.web@dc1|any" }}{{ .ID }} {{ end }}': "web1 web2 "
'{{ range service "web|any" }}{{ .ID }}:{{ .Status }} {{ end }}': "web1:passing web2:warning web5:passing web3:critical web4:maintenance "
'{{ range service "web" "any" }}{{ .ID }}:{{ .Status }} {{ end }}': "web1:passing web2:warning web5:passing web3:critical web4:maintenance "
'{{ range service "web|passing" }}{{ .ID }}:{{ .Status }} {{ end }}': "web1:passing web5:passing "
'{{ range service "web|passing,warning" }}{{ .ID }} {{ end }}': "web1 web2 web5 "
'{{ range service "web|warning" }}{{ .ID }} {{ end }}': "web2 "
'{{ range service "web|critical" }}{{ .ID }} {{ end }}': "web3 "
'{{ range service "web|maintenance" }}{{ .ID }} {{ end }}': "web4 "
'{{ range service "web|wrong" }}{{ .ID }} {{ end }}': null
'{{ range service "web|" }}{{ .ID }} {{ end }}': null
'{{ range service "web|any,passing" }}{{ .ID }} {{ end }}': "web1 web2 web5 web3 web4 "
'{{ range service "web~_agent" }}{{ .ID }} {{ end }}': "web1 web5 "
'{{ range service "web@dc1~host2" }}{{ .ID }} {{ end }}': "web1 web5 "
'{{ range service "web~host2|any" }}{{ .ID }} {{ end }}': "web1 web2 web3 web4 web5 "
'{{ range service "web~host2" "any" }}{{ .ID }} {{ end }}': "web1 web2 web3 web4 web5 "
'{{ range service "my-api_v2" }}{{ .ID }} {{ end }}': "api-1 "
'{{ range service "x.my-api_v2" }}{{ .ID }} {{ end }}': "api-1 "
'{{ range service "WEB" }}{{ .ID }} {{ end }}': "web1 web5 "
'{{ range service " web" }}{{ .ID }} {{ end }}': null
'{{ service "" }}': "[]"
'{{ service "a b.db" | len }}': null
'{{ service "@dc1" }}': null
'{{ service "web@" }}': null
'{{ service "web~" }}': null
'{{ range service "web" }}{{ .Node }} {{ .NodeAddress }} {{ .NodeMeta.rack }} {{ .NodeMeta.none }}|{{ end }}': host1 10.0.0.1 r1 |host2 10.0.0.2 r2 |
'{{ range service "web" }}{{ .ServiceMeta.shard }} {{ .ServiceMeta.nosuch }} {{ .Tags | join "," }} {{ .Weights.Passing }} {{ .Weights.Warning }} {{ .Status }};{{ end }}': 7  blue,primary,v1.2 10 1 passing;  v1.2 1 1 passing;
'{{ range service "web" }}{{ .Tags }} {{ .Tags.Contains "blue" }} {{ .Tags | contains "blue" }} {{ in .Tags "green" }};{{ end }}': null
'{{ range service "web" }}{{ .NodeID }};{{ .NodeDatacenter }};{{ .Weight }}{{ end }}': null
'{{ range service "web" }}{{ .NodeTaggedAddresses }} {{ .NodeTaggedAddresses.wan }} {{ .NodeMeta }} {{ .ServiceMeta }};{{ end }}': map[lan:10.0.0.1 wan:198.51.100.1] 198.51.100.1 map[rack:r1 zone:north] map[shard:7 team:a/b version:1.2];map[]  map[rack:r2] map[];
'{{ range service "web" }}{{ .ServiceTaggedAddresses }} {{ with index .ServiceTaggedAddresses "wan" }}{{ .Address }}:{{ .Port }}{{ end }};{{ end }}': map[wan:{198.51.100.1 8080}] 198.51.100.1:8080;map[] :0;
'{{ range service "web" }}{{ range .Checks }}{{ .CheckID }} {{ .Name }} {{ .Status }} {{ .Output }} {{ .ServiceID }};{{ end }}{{ .Checks.AggregatedStatus }} {{ end }}': "disk free space passing 12 GB ;web1-http answers passing  web1;passing passing "
'{{ range service "web|any" }}{{ .Checks.AggregatedStatus }} {{ end }}': "passing warning passing critical maintenance "
'{{ range service "web" }}{{ .Adress }}{{ end }}': null
'{{ len (service "web") }} {{ if service "none" }}a{{ else }}b{{ end }}': 2 b
'{{ range $i, $s := service "web" }}{{ if $i }}, {{ end }}{{ $s.Address }}{{ end }}': 10.0.0.1, 10.0.0.2
'{{ range $tag, $all := service "web" | byTag }}{{ $tag }}:{{ range $all }}{{ .ID }} {{ end }}{{ end }}': "blue:web1 primary:web1 v1.2:web1 web5 "
'{{ range $port, $all := service "web|any" | byPort }}{{ $port }}:{{ range $all }}{{ .ID }} {{ end }}{{ end }}': "80:web1 web3 81:web2 82:web4 85:web5 "
'{{ range $meta, $all := service "web|any" | byMeta "version" }}{{ $meta }}:{{ range $all }}{{ .ID }} {{ end }}{{ end }}': "1_2:web1 2:web3 _no_version_:web2 web5 web4 "
'{{ range $meta, $all := service "web|any" | byMeta "version,shard|int" }}{{ $meta }}:{{ range $all }}{{ .ID }} {{ end }}{{ end }}': "1_2_00007:web1 2_00000:web3 _no_version__00000:web5 web4 _no_version__00012:web2 "
'{{ range $meta, $all := service "web|any" | byMeta "team,shard" }}{{ $meta }}:{{ range $all }}{{ .ID }} {{ end }}{{ end }}': "_no_team__0:web3 _no_team__12:web2 _no_team___no_shard_:web5 web4 a_b_7:web1 "
'{{ range $meta, $all := service "web|any" | byMeta "version|int" }}{{ $meta }}{{ end }}': null
'{{ range services }}{{ .Name }}: {{ .Tags | join "," }};{{ end }}': "consul: ;db: a b,primary;my-api_v2: x;web: blue,green,primary,v1.2;"
'{{ range services "@dc1" }}{{ .Name }};{{ end }}': consul;db;my-api_v2;web;
'{{ services "web" }}': null
"{{ range services }}{{ .Name }}={{ range service .Name }}{{ .Address }} {{ end }};{{ end }}": consul=127.0.0.1 ;db=10.0.0.2 ;my-api_v2=10.0.0.1 ;web=10.0.0.1 10.0.0.2 ;
"{{ range $tag, $all := services | byTag }}{{ $tag }}:{{ range $all }}{{ .Name }} {{ end }};{{ end }}": a b:db ;blue:web ;green:web ;primary:db web ;v1.2:web ;x:my-api_v2 ;
'{{ with node "host1" }}{{ .Node.Node }} {{ .Node.Address }} {{ .Node.ID }} {{ .Node.Datacenter }} {{ .Node.Meta.rack }} {{ .Node.TaggedAddresses.wan }}{{ end }}': host1 10.0.0.1 11111111-1111-1111-1111-111111111111 dc1 r1 198.51.100.1
'{{ with node "host1" }}{{ range .Services }}{{ .ID }} {{ .Service }} {{ .Tags | join "," }} {{ .Port }} {{ .Address }} {{ .Meta.shard }} {{ .EnableTagOverride }};{{ end }}{{ end }}': api-1 my-api_v2 x 90   false;web1 web blue,primary,v1.2 80  7 false;
'{{ with node "host2@dc1" }}{{ range .Services }}{{ .Service }} {{ end }}{{ end }}': "db web web "
'{{ with node "none" }}a{{ else }}b{{ end }}': a
'{{ with node "none" }}{{ .Services | len }}{{ end }}': "0"
'{{ with node "none" }}{{ .Node.Address }}{{ end }}': null
'{{ with node "none" }}{{ if .Node }}a{{ else }}b{{ end }}{{ end }}': b
'{{ with node "" }}{{ .Node.Datacenter }}{{ end }}': dc1
'{{ node "a b" }}': null
'{{ nodes "host1" }}': null
"{{ datacenters }} {{ datacenters true }} {{ range datacenters }}{{ . }}{{ end }} {{ len datacenters }}": "[dc1] [dc1] dc1 1"
'{{ $w := tree "weights" | explode }}{{ range service "web" }}{{ .Node }} weight {{ or (index $w .Node) "100" }};{{ end }}': host1 weight 10;host2 weight 20;
'{{ range service "web" }}{{ scratch.MapSet "zones" .Node .Address }}{{ end }}{{ scratch.MapValues "zones" }}': "[10.0.0.1 10.0.0.2]"
'{{ service "web" | toJSON | regexReplaceAll "Index\":\\d+" "Index\":0" }}': '[{"Node":"host1","NodeID":"11111111-1111-1111-1111-111111111111","NodeAddress":"10.0.0.1","NodeTaggedAddresses":{"lan":"10.0.0.1","wan":"198.51.100.1"},"NodeMeta":{"rack":"r1","zone":"north"},"ServiceMeta":{"shard":"7","team":"a/b","version":"1.2"},"Address":"10.0.0.1","ServiceTaggedAddresses":{"wan":{"Address":"198.51.100.1","Port":8080}},"ID":"web1","Name":"web","Tags":["blue","primary","v1.2"],"Checks":[{"Node":"host1","CheckID":"disk","Name":"free space","Status":"passing","Notes":"of /","Output":"12 GB","ServiceID":"","ServiceName":"","ServiceTags":[],"Type":"","ExposedPort":0,"Definition":{"Interval":"0s","Timeout":"0s","DeregisterCriticalServiceAfter":"0s","HTTP":"","Header":null,"Method":"","Body":"","TLSServerName":"","TLSSkipVerify":false,"TCP":"","TCPUseTLS":false,"UDP":"","GRPC":"","OSService":"","GRPCUseTLS":false},"CreateIndex":0,"ModifyIndex":0},{"Node":"host1","CheckID":"web1-http","Name":"answers","Status":"passing","Notes":"","Output":"","ServiceID":"web1","ServiceName":"web","ServiceTags":["v1.2","blue","primary"],"Type":"","ExposedPort":0,"Definition":{"Interval":"0s","Timeout":"0s","DeregisterCriticalServiceAfter":"0s","HTTP":"","Header":null,"Method":"","Body":"","TLSServerName":"","TLSSkipVerify":false,"TCP":"","TCPUseTLS":false,"UDP":"","GRPC":"","OSService":"","GRPCUseTLS":false},"CreateIndex":0,"ModifyIndex":0}],"Status":"passing","Port":80,"Weights":{"Passing":10,"Warning":1}},{"Node":"host2","NodeID":"","NodeAddress":"10.0.0.2","NodeTaggedAddresses":null,"NodeMeta":{"rack":"r2"},"ServiceMeta":{},"Address":"10.0.0.2","ServiceTaggedAddresses":null,"ID":"web5","Name":"web","Tags":["v1.2"],"Checks":[],"Status":"passing","Port":85,"Weights":{"Passing":1,"Warning":1}}]'
"{{ services | toJSON }}": '[{"Name":"consul","Tags":[]},{"Name":"db","Tags":["a b","primary"]},{"Name":"my-api_v2","Tags":["x"]},{"Name":"web","Tags":["blue","green","primary","v1.2"]}]'
"{{ services | toYAML }}": |-
  - name: consul
    tags: []
  - name: db
    tags:
    - a b
    - primary
  - name: my-api_v2
    tags:
    - x
  - name: web
    tags:
    - blue
    - green
    - primary
    - v1.2
'{{ range service "web" }}{{ .ServiceMeta | toJSON }}{{ .ServiceMeta | toYAML }}{{ .NodeMeta | toTOML }}{{ end }}': |-
  {"shard":"7","team":"a/b","version":"1.2"}shard: "7"
  team: a/b
  version: "1.2"rack = "r1"
  zone = "north"{}{}rack = "r2"
'{{ range service "web|any" | byMeta "version" }}{{ len . }}{{ end }}': "113"
'{{ service "web?ns=default" | len }}': "2"
'{{ service "web?partition=default&ns=default@dc1" | len }}': "2"
'{{ services "?ns=default" | len }} {{ nodes "?partition=default" | len }} {{ key "app/name?ns=default" }}': 4 5 shop
'{{ services "?ns=default@dc1" | len }}': "4"
'{{ node "host1?partition=default" | len }}': null
'{{ service "web?wrong=1" | len }}': null
'{{ service "web" "any" "b" | len }}': null
'{{ service "a.b.c.web" | len }}': "0"
'{{ service "blue.web~host1|passing,warning" | len }} {{ service "blue.web@dc1~host1|passing,warning" | len }}': 2 2
'{{ with service "web|any" }}{{ (index . 0).NodeTaggedAddresses.lan }}{{ end }}': 10.0.0.1
'{{ range service "web" }}{{ with index .ServiceTaggedAddresses "none" }}a{{ else }}b{{ end }}{{ .ServiceTaggedAddresses.none }}{{ end }}': a{ 0}a{ 0}
"{{ range nodes }}{{ if .Meta.rack }}{{ .Node }} {{ .Address }} {{ .Datacenter }} {{ .Meta.rack }} {{ .TaggedAddresses }};{{ end }}{{ end }}": host1 10.0.0.1 dc1 r1 map[lan:10.0.0.1 wan:198.51.100.1];host2 10.0.0.2 dc1 r2 map[];
'{{ range nodes "@dc1" }}{{ if .Meta.rack }}{{ .Node }};{{ end }}{{ end }}': host1;host2;
'{{ range nodes "@dc1~_agent" }}{{ if .Meta.rack }}{{ .Node }};{{ end }}{{ end }}': host1;host2;
'{{ range nodes "~host1" }}{{ if .Meta.rack }}{{ .Node }};{{ end }}{{ end }}': host1;host2;
"{{ range nodes }}{{ if .Meta.rack }}{{ . | toJSON }}{{ . | toYAML }}{{ end }}{{ end }}": |-
  {"ID":"11111111-1111-1111-1111-111111111111","Node":"host1","Address":"10.0.0.1","Datacenter":"dc1","TaggedAddresses":{"lan":"10.0.0.1","wan":"198.51.100.1"},"Meta":{"rack":"r1","zone":"north"}}id: 11111111-1111-1111-1111-111111111111
  node: host1
  address: 10.0.0.1
  datacenter: dc1
  taggedaddresses:
    lan: 10.0.0.1
    wan: 198.51.100.1
  meta:
    rack: r1
    zone: north{"ID":"","Node":"host2","Address":"10.0.0.2","Datacenter":"dc1","TaggedAddresses":null,"Meta":{"rack":"r2"}}id: ""
  node: host2
  address: 10.0.0.2
  datacenter: dc1
  taggedaddresses: {}
  meta:
    rack: r2
"{{ with node }}{{ .Node.Datacenter }}{{ range .Services }}{{ .Service }}{{ end }}{{ end }}": dc1consul
'{{ range service "web" }}{{ .Tags.Contains "blue" }}{{ end }}': null
'{{ range service "web" }}{{ .Tags | contains "blue" }} {{ in .Tags "green" }} {{ index .Tags 0 }};{{ end }}': true false blue;false false v1.2;
'{{ range service "web" }}{{ .NodeID }};{{ end }}': 11111111-1111-1111-1111-111111111111;;
'{{ range service "web" }}{{ .NodeDatacenter }}{{ end }}': null
'{{ range services }}{{ .Tags.Contains "blue" }}{{ end }}': null
'{{ with node "host1" }}{{ . | toJSON }}{{ . | toYAML }}{{ end }}': |-
  {"Node":{"ID":"11111111-1111-1111-1111-111111111111","Node":"host1","Address":"10.0.0.1","Datacenter":"dc1","TaggedAddresses":{"lan":"10.0.0.1","wan":"198.51.100.1"},"Meta":{"rack":"r1","zone":"north"}},"Services":[{"ID":"api-1","Service":"my-api_v2","Tags":["x"],"Meta":{},"Port":90,"Address":"","EnableTagOverride":false},{"ID":"web1","Service":"web","Tags":["blue","primary","v1.2"],"Meta":{"shard":"7","team":"a/b","version":"1.2"},"Port":80,"Address":"","EnableTagOverride":false}]}node:
    id: 11111111-1111-1111-1111-111111111111
    node: host1
    address: 10.0.0.1
    datacenter: dc1
    taggedaddresses:
      lan: 10.0.0.1
      wan: 198.51.100.1
    meta:
      rack: r1
      zone: north
  services:
  - id: api-1
    service: my-api_v2
    tags:
    - x
    meta: {}
    port: 90
    address: ""
    enabletagoverride: false
  - id: web1
    service: web
    tags:
    - blue
    - primary
    - v1.2
    meta:
      shard: "7"
      team: a/b
      version: "1.2"
    port: 80
    address: ""
    enabletagoverride: false
