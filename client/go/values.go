package ringleader

import (
	"encoding/binary"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go/middleware"
	"ringleader.invalid/ringleader.git/client/go/internal/agent"
)

type item = map[string]types.AttributeValue

var (
	itemType      = reflect.TypeFor[item]()
	attributeType = reflect.TypeFor[types.AttributeValue]()
	metadataType  = reflect.TypeFor[middleware.Metadata]()
)

// keyBuffer builds the key of a result. The first bytes are left for the scope.
type keyBuffer struct {
	bytes  []byte
	stripe uint32 // of the hit counter; a pooled buffer mostly stays on one processor
}

var (
	bufferCount atomic.Uint32
	keyBuffers  = sync.Pool{New: func() any {
		return &keyBuffer{bytes: make([]byte, agent.ScopeBytes, 512), stripe: bufferCount.Add(1)}
	}}
)

func newKeyBuffer() *keyBuffer {
	return keyBuffers.Get().(*keyBuffer)
}

func (b *keyBuffer) free() {
	if cap(b.bytes) <= 64<<10 {
		b.bytes = b.bytes[:agent.ScopeBytes]
		keyBuffers.Put(b)
	}
}

func (b *keyBuffer) addNumber(number int) {
	b.bytes = binary.AppendVarint(b.bytes, int64(number))
}

func (b *keyBuffer) addText(text string) {
	b.addNumber(len(text))
	b.bytes = append(b.bytes, text...)
}

// addValue appends an encoding that no other value of the type has. It returns false for an unknown type.
// Reflection makes it cover the fields of later SDKs too.
func (b *keyBuffer) addValue(value reflect.Value) bool {
	kind := value.Kind()
	if kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Slice || kind == reflect.Map {
		if b.addFlag(value.IsNil()) {
			return true
		}
	}
	switch kind {
	case reflect.String:
		b.addText(value.String())
	case reflect.Bool:
		b.addFlag(value.Bool())
	case reflect.Int32:
		b.addNumber(int(value.Int()))
	case reflect.Pointer:
		return b.addValue(value.Elem())
	case reflect.Interface:
		b.addText(value.Elem().Type().String())
		return b.addValue(value.Elem())
	case reflect.Struct:
		for index := range value.NumField() {
			if field := value.Field(index); field.CanInterface() && !b.addValue(field) {
				return false
			}
		}
	case reflect.Slice:
		b.addNumber(value.Len())
		if value.Type().Elem().Kind() == reflect.Uint8 {
			b.bytes = append(b.bytes, value.Bytes()...)
			break
		}
		for index := range value.Len() {
			if !b.addValue(value.Index(index)) {
				return false
			}
		}
	case reflect.Map:
		switch entries := value.Interface().(type) {
		case item:
			return addMap(b, entries)
		case map[string]string:
			return addMap(b, entries)
		case map[string]types.Condition:
			return addMap(b, entries)
		case map[string]types.KeysAndAttributes:
			return addMap(b, entries)
		}
		return false
	default:
		return false
	}
	return true
}

func (b *keyBuffer) addFlag(flag bool) bool {
	if b.bytes = append(b.bytes, 0); flag {
		b.bytes[len(b.bytes)-1] = 1
	}
	return flag
}

func addMap[Value any](b *keyBuffer, entries map[string]Value) bool {
	names := make([]string, 0, 8)
	for name := range entries {
		names = append(names, name)
	}
	slices.Sort(names)
	b.addNumber(len(names))
	for _, name := range names {
		b.addText(name)
		value := reflect.ValueOf(entries[name])
		if !value.IsValid() {
			return false
		}
		if b.addText(value.Type().String()); !b.addValue(value) {
			return false
		}
	}
	return true
}

// counts has the numbers of a result's strings and numbers, so that a copy allocates each kind at once.
type counts struct{ strings, numbers int }

// copier makes a deep copy of an input or output of the SDK without its metadata, and measures it.
type copier struct {
	room      counts // the counts of an earlier copy
	strings   []types.AttributeValueMemberS
	numbers   []types.AttributeValueMemberN
	counts    counts
	size      int64
	hasFailed bool
}

// copyValue fills the target, which must be zero.
func (c *copier) copyValue(target, source reflect.Value) {
	switch kind := source.Kind(); {
	case kind == reflect.Struct:
		if source.Type() == metadataType {
			return
		}
		for index := range source.NumField() {
			if field := target.Field(index); field.CanSet() {
				c.copyValue(field, source.Field(index))
			}
		}
	case source.IsZero():
	case source.Type() == itemType:
		target.Set(reflect.ValueOf(c.copyItem(source.Interface().(item))))
	case source.Type() == attributeType:
		target.Set(reflect.ValueOf(c.copyAttribute(source.Interface().(types.AttributeValue))))
	case kind == reflect.Pointer:
		target.Set(reflect.New(source.Type().Elem()))
		c.copyValue(target.Elem(), source.Elem())
	case kind == reflect.Slice:
		c.size += int64(source.Len()) * int64(source.Type().Elem().Size())
		target.Set(reflect.MakeSlice(source.Type(), source.Len(), source.Len()))
		for index := range source.Len() {
			c.copyValue(target.Index(index), source.Index(index))
		}
	case kind == reflect.Map:
		target.Set(reflect.MakeMapWithSize(source.Type(), source.Len()))
		for entries := source.MapRange(); entries.Next(); {
			value := reflect.New(source.Type().Elem()).Elem()
			c.copyValue(value, entries.Value())
			target.SetMapIndex(entries.Key(), value)
		}
	case kind == reflect.String:
		c.size += int64(source.Len())
		target.Set(source)
	case kind <= reflect.Float64:
		target.Set(source)
	default:
		c.hasFailed = true
	}
}

func (c *copier) copyItem(source item) item {
	if source == nil {
		return nil
	}
	c.size += 300
	target := make(item, len(source))
	for name, value := range source {
		c.size += int64(len(name)) + 48
		target[name] = c.copyAttribute(value)
	}
	return target
}

func (c *copier) copyAttribute(source types.AttributeValue) types.AttributeValue {
	c.size += 40
	switch value := source.(type) {
	case *types.AttributeValueMemberS:
		c.size += int64(len(value.Value))
		c.counts.strings++
		return place(&c.strings, c.room.strings, value)
	case *types.AttributeValueMemberN:
		c.size += int64(len(value.Value))
		c.counts.numbers++
		return place(&c.numbers, c.room.numbers, value)
	case *types.AttributeValueMemberBOOL:
		return &types.AttributeValueMemberBOOL{Value: value.Value}
	case *types.AttributeValueMemberB:
		c.size += int64(len(value.Value))
		return &types.AttributeValueMemberB{Value: slices.Clone(value.Value)}
	case *types.AttributeValueMemberM:
		return &types.AttributeValueMemberM{Value: c.copyItem(value.Value)}
	case *types.AttributeValueMemberL:
		list := slices.Clone(value.Value)
		for index, each := range list {
			list[index] = c.copyAttribute(each)
		}
		return &types.AttributeValueMemberL{Value: list}
	case nil:
		return nil
	}
	target := reflect.New(reflect.TypeOf(source)).Elem()
	c.copyValue(target, reflect.ValueOf(source))
	return target.Interface().(types.AttributeValue)
}

// place copies the value into a block of memory. The blocks are small, because one live value retains its block.
func place[Value any](block *[]Value, room int, value *Value) *Value {
	if len(*block) == 0 {
		*block = make([]Value, min(max(room, 1), 32))
	}
	target := &(*block)[0]
	*target, *block = *value, (*block)[1:]
	return target
}
