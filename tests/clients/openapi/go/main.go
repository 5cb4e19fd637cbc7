// Makes the calls of generated_clients.py with the client that is generated into this package.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"reflect"
	"strings"
)

type call struct {
	Operation, Key   string
	Parameters, Body json.RawMessage
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func methodFor(client reflect.Value, operation string) reflect.Value {
	name := strings.ReplaceAll(operation, "_", "") + "WithResponse"
	for i := range client.NumMethod() {
		if strings.EqualFold(client.Type().Method(i).Name, name) {
			return client.Method(i)
		}
	}
	log.Fatalf("the client has no method %s", name)
	return reflect.Value{}
}

// The first argument is the context, and the last one is variadic.
func argumentsFor(method reflect.Type, c call) []reflect.Value {
	arguments := []reflect.Value{reflect.ValueOf(context.Background())}
	for i := 1; i < method.NumIn()-1; i++ {
		argument := reflect.New(method.In(i))
		switch method.In(i).Kind() {
		case reflect.String:
			argument.Elem().SetString(c.Key)
		case reflect.Pointer:
			must(json.Unmarshal(c.Parameters, argument.Interface()))
		default:
			must(json.Unmarshal(c.Body, argument.Interface()))
		}
		arguments = append(arguments, argument.Elem())
	}
	return arguments
}

func main() {
	client, err := NewClientWithResponses(os.Args[1])
	must(err)
	var calls []call
	must(json.NewDecoder(os.Stdin).Decode(&calls))
	for _, c := range calls {
		method := methodFor(reflect.ValueOf(client), c.Operation)
		returned := method.Call(argumentsFor(method.Type(), c))
		err, _ = returned[1].Interface().(error)
		must(err)
		status := returned[0].Interface().(interface{ StatusCode() int }).StatusCode()
		field := "JSONDefault"
		if status < 300 {
			field = "JSON200"
		}
		result := returned[0].Elem().FieldByName(field).Interface()
		// The generated client turns this into a zero value.
		if string(returned[0].Elem().FieldByName("Body").Bytes()) == "null" {
			result = nil
		}
		must(json.NewEncoder(os.Stdout).Encode(map[string]any{"status": status, "result": result}))
	}
}
