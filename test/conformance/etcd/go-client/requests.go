// The load of test/bench/requests.ts. It checks every response, and ends at the first wrong one.
package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	stepsFlag = flag.String("steps", "", "requests: the steps of one operation, as JSON")
	total     = flag.Int("total", 0, "requests: so many operations, with {n} counting from 0, instead of a duration")
)

// step is the type Step of test/bench/request-rows.ts.
type step struct {
	Kind, Target, Name, Body, Mark string
	Choices, ValueBytes, Limit     int
	Want, WantCount                int
	KeysOnly, CountOnly, IsPast    bool
}

// caller has what one goroutine keeps between its requests.
type caller struct {
	etcd     *clientv3.Client
	web      *http.Client
	dns      net.Conn
	buffer   bytes.Buffer
	revision int64
}

// Values are parts of this text, so they differ and do not compress by repetition.
var randomText string

func init() { cases["requests"] = requests }

func requests(c *clientv3.Client) any {
	var steps []step
	check(json.Unmarshal([]byte(*stepsFlag), &steps))
	raw := make([]byte, 12<<20)
	must(rand.NewChaCha8([32]byte([]byte(fmt.Sprintf("%032d", time.Now().UnixNano())))).Read(raw))
	randomText = base64.StdEncoding.EncodeToString(raw)
	connections := &http.Transport{MaxIdleConnsPerHost: *inFlight, DisableCompression: true}
	if *ca != "" {
		connections.TLSClientConfig = must(transport.TLSInfo{TrustedCAFile: *ca}.ClientConfig())
		connections.TLSClientConfig.NextProtos = nil
	}
	web := &http.Client{Timeout: time.Minute, Transport: connections}
	took := make([][]time.Duration, *inFlight)
	var serial atomic.Int64
	from := time.Now()
	inParallel(*inFlight, func(at int) {
		own := caller{etcd: c, web: web}
		for {
			number, start := int(serial.Add(1)-1), time.Now()
			if (*total > 0 && number >= *total) || (*total == 0 && start.Sub(from) >= *duration) {
				return
			}
			for _, one := range steps {
				if *total == 0 {
					number = rand.IntN(max(1, one.Choices))
				}
				own.run(one, number)
			}
			took[at] = append(took[at], time.Since(start))
		}
	})
	return summary(took, time.Since(from))
}

func (c *caller) run(s step, number int) {
	name := fill(s.Name, number)
	switch s.Kind {
	case "put":
		c.revision = must(c.etcd.Put(ctx, name, valueOf(s.ValueBytes))).Header.Revision
	case "range":
		c.readRange(s, name)
	case "dns":
		expect(name, "records at least", min(c.lookUp(s.Target, name), s.Want), s.Want)
	default:
		c.call(s, name, fill(s.Body, number)+valueOf(s.ValueBytes))
	}
}

func (c *caller) readRange(s step, name string) {
	options := []clientv3.OpOption{clientv3.WithLimit(int64(s.Limit))}
	if strings.HasSuffix(name, "/") {
		options = append(options, clientv3.WithPrefix())
	}
	if s.KeysOnly {
		options = append(options, clientv3.WithKeysOnly())
	}
	if s.CountOnly {
		options = append(options, clientv3.WithCountOnly())
	}
	if s.IsPast {
		options = append(options, clientv3.WithRev(c.revision-1))
	}
	found := must(c.etcd.Get(ctx, name, options...))
	expect(name, "keys", len(found.Kvs), s.Want)
	expect(name, "count", int(found.Count), s.WantCount)
	for _, kv := range found.Kvs {
		expect(name, "bytes of a value", len(kv.Value), s.ValueBytes)
	}
}

func (c *caller) call(s step, path, body string) {
	request := must(http.NewRequest(s.Kind, s.Target+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+*token)
	response := must(c.web.Do(request))
	defer response.Body.Close()
	c.buffer.Reset()
	must(io.Copy(&c.buffer, response.Body))
	if response.StatusCode != http.StatusOK {
		check(fmt.Errorf("%s: %s: %.200s", path, response.Status, c.buffer.String()))
	}
	expect(path, s.Mark, bytes.Count(c.buffer.Bytes(), []byte(s.Mark)), s.Want)
}

// lookUp returns the number of A records.
func (c *caller) lookUp(server, name string) int {
	if c.dns == nil {
		c.dns = must(net.Dial("udp", server))
	}
	query := []byte{0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	for label := range strings.SplitSeq(name, ".") {
		query = append(append(query, byte(len(label))), label...)
	}
	var response [1500]byte
	check(c.dns.SetDeadline(time.Now().Add(10 * time.Second)))
	must(c.dns.Write(append(query, 0, 0, 1, 0, 1)))
	must(c.dns.Read(response[:]))
	return int(response[6])<<8 | int(response[7])
}

// fill replaces {n} by the number with five digits, {ip} by an address for it, and {unique} by a new text.
func fill(template string, number int) string {
	if !strings.Contains(template, "{") {
		return template
	}
	text := strings.ReplaceAll(template, "{n}", fmt.Sprintf("%05d", number))
	text = strings.ReplaceAll(text, "{ip}", fmt.Sprintf("127.9.%d.%d", number/250, number%250+1))
	return strings.ReplaceAll(text, "{unique}", strconv.FormatUint(rand.Uint64(), 36))
}

func valueOf(size int) string {
	at := rand.IntN(len(randomText) - size)
	return randomText[at : at+size]
}

func expect(name, what string, found, wanted int) {
	if found != wanted {
		check(fmt.Errorf("%s: %s: %d instead of %d", name, what, found, wanted))
	}
}
