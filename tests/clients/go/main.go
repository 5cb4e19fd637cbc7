// Drives the public Go client for a test: ../README.md has the commands.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/config_client"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/model"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// A configuration of 9 MiB with its escapes.
const longestLine = 64 << 20

type instance struct {
	IP          string            `json:"ip"`
	Port        uint64            `json:"port"`
	ClusterName string            `json:"clusterName"`
	Ephemeral   *bool             `json:"ephemeral"`
	Metadata    map[string]string `json:"metadata"`
}

func (i instance) isEphemeral() bool { return i.Ephemeral == nil || *i.Ephemeral }

type command struct {
	ID        int        `json:"id"`
	Do        string     `json:"do"`
	As        string     `json:"as"`
	Servers   string     `json:"servers"`
	User      string     `json:"user"`
	Password  string     `json:"password"`
	Tag       string     `json:"tag"`
	Authority string     `json:"authority"`
	Service   string     `json:"service"`
	Group     string     `json:"group"`
	Instance  instance   `json:"instance"`
	Instances []instance `json:"instances"`
	Clusters  []string   `json:"clusters"`
	Healthy   bool       `json:"healthy"`
	Size      uint32     `json:"size"`
	DataID    string     `json:"dataId"`
	Content   string     `json:"content"`
	MD5       string     `json:"md5"`
}

// Created by the command `connect`.
type connection struct {
	naming      naming_client.INamingClient
	config      config_client.IConfigClient
	subscribers map[string]*vo.SubscribeParam
}

var (
	connections = map[string]*connection{}
	output      sync.Mutex
)

func say(told map[string]any) {
	line, err := json.Marshal(told)
	if err != nil {
		panic(err)
	}
	output.Lock()
	defer output.Unlock()
	fmt.Println(string(line))
}

func connect(c command, home string) error {
	var servers []constant.ServerConfig
	for _, address := range strings.Split(c.Servers, ",") {
		scheme := "http"
		if before, after, found := strings.Cut(address, "://"); found {
			scheme, address = before, after
		}
		host, text, err := net.SplitHostPort(address)
		if err != nil {
			return err
		}
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return err
		}
		servers = append(servers, *constant.NewServerConfig(host, port, constant.WithScheme(scheme)))
	}
	settings := constant.NewClientConfig(
		constant.WithNotLoadCacheAtStart(true),
		constant.WithUpdateCacheWhenEmpty(true),
		constant.WithUsername(c.User),
		constant.WithPassword(c.Password),
		constant.WithLogDir(home+"/log"),
		constant.WithCacheDir(home+"/cache-"+c.As))
	if c.Tag != "" {
		settings.AppConnLabels = map[string]string{"Vipserver-Tag": c.Tag}
	}
	if c.Authority != "" {
		constant.WithTLS(constant.TLSConfig{Enable: true, CaFile: c.Authority})(settings)
	}
	given := vo.NacosClientParam{ClientConfig: settings, ServerConfigs: servers}
	naming, err := clients.NewNamingClient(given)
	if err != nil {
		return err
	}
	config, err := clients.NewConfigClient(given)
	if err != nil {
		return err
	}
	connections[c.As] = &connection{naming, config, map[string]*vo.SubscribeParam{}}
	return nil
}

func (c command) registration(of instance) vo.RegisterInstanceParam {
	return vo.RegisterInstanceParam{ServiceName: c.Service, GroupName: c.Group, Ip: of.IP,
		Port: of.Port, Weight: 1, Enable: true, Healthy: true, ClusterName: of.ClusterName,
		Metadata: of.Metadata, Ephemeral: of.isEphemeral()}
}

func (own *connection) ofService(c command) (any, error) {
	switch c.Do {
	case "register":
		return own.naming.RegisterInstance(c.registration(c.Instance))
	case "deregister":
		return own.naming.DeregisterInstance(vo.DeregisterInstanceParam{ServiceName: c.Service,
			GroupName: c.Group, Ip: c.Instance.IP, Port: c.Instance.Port,
			Cluster: c.Instance.ClusterName, Ephemeral: c.Instance.isEphemeral()})
	case "register_all":
		all := vo.BatchRegisterInstanceParam{ServiceName: c.Service, GroupName: c.Group}
		for _, each := range c.Instances {
			all.Instances = append(all.Instances, c.registration(each))
		}
		return own.naming.BatchRegisterInstance(all)
	case "list":
		if c.Healthy {
			return own.naming.SelectInstances(vo.SelectInstancesParam{ServiceName: c.Service,
				GroupName: c.Group, Clusters: c.Clusters, HealthyOnly: true})
		}
		service, err := own.naming.GetService(vo.GetServiceParam{ServiceName: c.Service,
			GroupName: c.Group, Clusters: c.Clusters})
		return service.Hosts, err
	case "one":
		return own.naming.SelectOneHealthyInstance(vo.SelectOneHealthInstanceParam{
			ServiceName: c.Service, GroupName: c.Group, Clusters: c.Clusters})
	case "services":
		page, err := own.naming.GetAllServicesInfo(vo.GetAllServiceInfoParam{
			GroupName: c.Group, PageNo: 1, PageSize: c.Size})
		return map[string]any{"count": page.Count, "names": page.Doms}, err
	case "subscribe":
		subscriber := &vo.SubscribeParam{ServiceName: c.Service, GroupName: c.Group,
			SubscribeCallback: func(hosts []model.Instance, err error) {
				if hosts == nil {
					hosts = []model.Instance{}
				}
				say(map[string]any{"event": "hosts", "as": c.As, "service": c.Service, "hosts": hosts})
			}}
		own.subscribers[c.Service] = subscriber
		return nil, own.naming.Subscribe(subscriber)
	case "unsubscribe":
		return nil, own.naming.Unsubscribe(own.subscribers[c.Service])
	}
	return nil, fmt.Errorf("no such command")
}

func (own *connection) ofConfiguration(c command) (any, error) {
	named := vo.ConfigParam{DataId: c.DataID, Group: c.Group, Content: c.Content, CasMd5: c.MD5}
	switch c.Do {
	case "publish", "cas":
		return own.config.PublishConfig(named)
	case "get":
		return own.config.GetConfig(named)
	case "remove":
		return own.config.DeleteConfig(named)
	case "search":
		page, err := own.config.SearchConfig(vo.SearchConfigParam{Search: "accurate",
			DataId: c.DataID, Group: c.Group, PageNo: 1, PageSize: 10})
		if err != nil {
			return nil, err
		}
		names := []string{}
		for _, item := range page.PageItems {
			names = append(names, item.DataId)
		}
		return names, nil
	case "watch":
		named.OnChange = func(_, _, dataID, content string) {
			say(map[string]any{"event": "config", "as": c.As, "dataId": dataID, "content": content})
		}
		return nil, own.config.ListenConfig(named)
	}
	return nil, own.config.CancelListenConfig(named)
}

func valueOf(c command, home string) (any, error) {
	if c.Do == "connect" {
		return nil, connect(c, home)
	}
	own, there := connections[c.As]
	if !there {
		return nil, fmt.Errorf("not connected")
	}
	switch c.Do {
	case "status":
		if own.naming.ServerHealthy() {
			return "UP", nil
		}
		return "DOWN", nil
	case "close":
		own.naming.CloseClient()
		own.config.CloseClient()
		delete(connections, c.As)
		return nil, nil
	case "publish", "cas", "get", "remove", "search", "watch", "unwatch":
		return own.ofConfiguration(c)
	}
	return own.ofService(c)
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, longestLine)
	for lines.Scan() {
		c := command{Group: "DEFAULT_GROUP"}
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		if value, err := valueOf(c, os.Args[1]); err != nil {
			say(map[string]any{"id": c.ID, "error": err.Error()})
		} else {
			say(map[string]any{"id": c.ID, "value": value})
		}
	}
}
