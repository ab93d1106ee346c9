// The load of test/bench/requests.ts. It counts the requests that fail, and ends at the first success with a wrong result.
package main

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	stepsFlag     = flag.String("steps", "", "requests: the steps of one operation, as JSON")
	total         = flag.Int("total", 0, "requests: so many operations, with {n} counting from 0, instead of a duration")
	neighbourFlag = flag.String("neighbour", "", "requests: the writes of another application during the load, as JSON")
)

// step is the type Step of test/bench/request-rows.ts.
type step struct {
	Kind, Target, Name, Body, Mark string
	Choices, ValueBytes, Limit     int
	Want, WantCount                int
	KeysOnly, CountOnly, IsPast    bool
}

// neighbour is the type Neighbour of test/bench/request-targets.ts, with its rate.
type neighbour struct {
	PerSecond   float64
	User, Token string
	Write       step
}

// caller has what one goroutine keeps between its requests.
type caller struct {
	etcd     *clientv3.Client
	web      *http.Client
	token    string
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
	callers := make([]caller, *inFlight)
	inParallel(*inFlight, func(at int) {
		callers[at] = caller{etcd: c, web: newWebClient(), token: *token}
		// The TLS handshakes come before the load, as they could take all of a short one.
		if *total == 0 && strings.HasPrefix(steps[0].Target, "https:") {
			callers[at].insist(steps, 0)
		}
	})
	took := make([][]time.Duration, *inFlight)
	var serial atomic.Int64
	var failures tally
	awaitNeighbour := startNeighbour()
	from := time.Now()
	inParallel(*inFlight, func(at int) {
		own := &callers[at]
		for {
			number, start := int(serial.Add(1)-1), time.Now()
			if (*total > 0 && number >= *total) || (*total == 0 && start.Sub(from) >= *duration) {
				return
			}
			if *total > 0 {
				own.insist(steps, number)
			} else if err := own.runAll(steps, number); err != nil {
				failures.add(nil, err)
				continue
			}
			took[at] = append(took[at], time.Since(start))
		}
	})
	result := summary(took, time.Since(from))
	failed := 0
	for _, count := range failures.counts {
		failed += count
	}
	result["requests"] = result["requests"].(int) + failed
	result["failures"] = failed
	result["errors"] = failures.counts
	result["neighbour"] = awaitNeighbour()
	return result
}

func newWebClient() *http.Client {
	connections := &http.Transport{MaxIdleConnsPerHost: *inFlight, DisableCompression: true}
	if *ca != "" {
		connections.TLSClientConfig = must(transport.TLSInfo{TrustedCAFile: *ca}.ClientConfig())
		connections.TLSClientConfig.NextProtos = nil
	}
	return &http.Client{Timeout: time.Minute, Transport: connections}
}

// startNeighbour writes in the middle of each period of the load, even if an earlier write still waits. A first write,
// which is not measured, opens the neighbour's own connection. The returned function waits for the results.
func startNeighbour() func() any {
	if *neighbourFlag == "" {
		return func() any { return nil }
	}
	var n neighbour
	check(json.Unmarshal([]byte(*neighbourFlag), &n))
	opened := caller{web: newWebClient(), token: n.Token}
	if n.Write.Kind == "put" {
		opened.etcd = connectAs(n.User, n.Write.Target)
	}
	opened.insist([]step{n.Write}, 0)
	var all sync.WaitGroup
	var lock sync.Mutex
	var failures tally
	tookMs := []float64{}
	period := time.Duration(float64(time.Second) / n.PerSecond)
	for due := period / 2; due < *duration; due += period {
		all.Add(1)
		time.AfterFunc(due, func() {
			defer all.Done()
			own, start := caller{etcd: opened.etcd, web: opened.web, token: n.Token}, time.Now()
			if err := own.run(n.Write, 0); err != nil {
				failures.add(nil, err)
				return
			}
			lock.Lock()
			defer lock.Unlock()
			tookMs = append(tookMs, time.Since(start).Seconds()*1000)
		})
	}
	return func() any {
		all.Wait()
		return map[string]any{"tookMs": tookMs, "errors": failures.counts}
	}
}

// insist is for writes that prepare a load. It repeats them, as a busy machine may hold an election.
func (c *caller) insist(steps []step, number int) {
	for tries := 1; ; tries++ {
		err := c.runAll(steps, number)
		if err == nil {
			return
		}
		if tries == 5 {
			check(fmt.Errorf("cannot prepare the load: %w", err))
		}
		time.Sleep(time.Second)
	}
}

// runAll ends at the first step that fails.
func (c *caller) runAll(steps []step, number int) error {
	for _, one := range steps {
		if *total == 0 {
			number = rand.IntN(max(1, one.Choices))
		}
		if err := c.run(one, number); err != nil {
			return err
		}
	}
	return nil
}

func (c *caller) run(s step, number int) error {
	name := fill(s.Name, number)
	switch s.Kind {
	case "put":
		response, err := c.etcd.Put(ctx, name, valueOf(s.ValueBytes))
		if err == nil {
			c.revision = response.Header.Revision
		}
		return err
	case "range":
		return c.readRange(s, name)
	case "txn":
		return c.putAndReadOldest(s, name)
	case "puts":
		puts := make([]clientv3.Op, s.Want)
		for at := range puts {
			puts[at] = clientv3.OpPut(name+"/"+strconv.Itoa(at), valueOf(s.ValueBytes))
		}
		_, err := c.etcd.Txn(ctx).Then(puts...).Commit()
		return err
	case "dns", "dns-tcp":
		return c.lookUp(s, name)
	default:
		return c.call(s, name, fill(s.Body, number)+valueOf(s.ValueBytes))
	}
}

func (c *caller) readRange(s step, name string) error {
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
	found, err := c.etcd.Get(ctx, name, options...)
	if err == nil {
		expectRange(s, name, found)
	}
	return err
}

// putAndReadOldest sends the transaction of etcd's lock: a put, and the oldest key of the same prefix.
func (c *caller) putAndReadOldest(s step, name string) error {
	oldest := clientv3.OpGet(name[:strings.LastIndex(name, "/")+1], clientv3.WithFirstCreate()...)
	response, err := c.etcd.Txn(ctx).Then(clientv3.OpPut(name, valueOf(s.ValueBytes)), oldest).Commit()
	if err == nil {
		expectRange(s, name, (*clientv3.GetResponse)(response.Responses[1].GetResponseRange()))
	}
	return err
}

func expectRange(s step, name string, found *clientv3.GetResponse) {
	expect(name, "keys", len(found.Kvs), s.Want)
	expect(name, "count", int(found.Count), s.WantCount)
	for _, kv := range found.Kvs {
		expect(name, "bytes of a value", len(kv.Value), s.ValueBytes)
	}
}

func (c *caller) call(s step, path, body string) error {
	request := must(http.NewRequest(s.Kind, s.Target+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+c.token)
	response, err := c.web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	c.buffer.Reset()
	if _, err := io.Copy(&c.buffer, response.Body); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.200s", response.Status, c.buffer.String())
	}
	expect(path, s.Mark, bytes.Count(c.buffer.Bytes(), []byte(s.Mark)), s.Want)
	return nil
}

// lookUp asks for A records.
func (c *caller) lookUp(s step, name string) error {
	query := []byte{0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	for label := range strings.SplitSeq(name, ".") {
		query = append(append(query, byte(len(label))), label...)
	}
	var response [1500]byte
	if err := c.exchange(s, append(query, 0, 0, 1, 0, 1), response[:]); err != nil {
		// A late response must not be taken for that of the next query.
		c.dns.Close()
		c.dns = nil
		return err
	}
	if code := response[3] & 15; code != 0 {
		return fmt.Errorf("DNS response code %d", code)
	}
	expect(name, "records at least", min(int(binary.BigEndian.Uint16(response[6:])), s.Want), s.Want)
	return nil
}

// exchange keeps its socket for the next query. Over TCP, each message follows its length.
func (c *caller) exchange(s step, query, response []byte) error {
	network := "udp"
	if s.Kind == "dns-tcp" {
		network = "tcp"
		query = append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...)
	}
	if c.dns == nil {
		c.dns = must(net.Dial(network, s.Target))
	}
	check(c.dns.SetDeadline(time.Now().Add(10 * time.Second)))
	if _, err := c.dns.Write(query); err != nil {
		return err
	}
	if network == "udp" {
		_, err := c.dns.Read(response)
		return err
	}
	if _, err := io.ReadFull(c.dns, response[:2]); err != nil {
		return err
	}
	_, err := io.ReadFull(c.dns, response[:binary.BigEndian.Uint16(response)])
	return err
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
