// Generated from proto/ by `nx run protocol:generate`. Do not edit.
/* eslint-disable */
// @ts-nocheck
import $protobuf from "protobufjs/minimal.js";

const $Reader = $protobuf.Reader, $Writer = $protobuf.Writer, $util = $protobuf.util;
const $Object = $util.global.Object, $undefined = $util.global.undefined, $Error = $util.global.Error, $RangeError = $util.global.RangeError, $TypeError = $util.global.TypeError, $String = $util.global.String, $parseInt = $util.global.parseInt, $Boolean = $util.global.Boolean, $Array = $util.global.Array, $BigInt = $util.global.BigInt, $Number = $util.global.Number, $isFinite = $util.global.isFinite;

const $root = $protobuf.roots["dnd"] || ($protobuf.roots["dnd"] = {});

export const dnd: { v1: Record<string, unknown> } = $root.dnd = (() => {

    const dnd = {};

    dnd.v1 = (function() {

        const v1 = {};

        v1.Entry = (function() {

            const Entry = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Entry.prototype.key = "";
            Entry.prototype.version = "";
            Entry.prototype.contentType = null;
            Entry.prototype.value = null;
            Entry.prototype.expiresAt = null;
            Entry.prototype.shortTombstone = false;
            Entry.prototype.receivedAt = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Entry.prototype, "_contentType", {
                get: $util.oneOfGetter($oneOfFields = ["contentType"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Entry.prototype, "_value", {
                get: $util.oneOfGetter($oneOfFields = ["value"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Entry.prototype, "_expiresAt", {
                get: $util.oneOfGetter($oneOfFields = ["expiresAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Entry.prototype, "_receivedAt", {
                get: $util.oneOfGetter($oneOfFields = ["receivedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Entry.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    writer.uint32(26).string(message.contentType);
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    writer.uint32(34).bytes(message.value);
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    writer.uint32(40).uint64(message.expiresAt);
                if (message.shortTombstone != null && $Object.hasOwnProperty.call(message, "shortTombstone") && message.shortTombstone !== false)
                    writer.uint32(48).bool(message.shortTombstone);
                if (message.receivedAt != null && $Object.hasOwnProperty.call(message, "receivedAt"))
                    writer.uint32(56).uint64(message.receivedAt);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Entry.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Entry();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.contentType = reader.stringVerify();
                            message._contentType = "contentType";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.value = reader.bytes();
                            message._value = "value";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.expiresAt = reader.uint64();
                            message._expiresAt = "expiresAt";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.shortTombstone = value;
                            else
                                delete message.shortTombstone;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            message.receivedAt = reader.uint64();
                            message._receivedAt = "receivedAt";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Entry.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Entry)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Entry: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Entry();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.contentType != null)
                    message.contentType = $String(object.contentType);
                if (object.value != null)
                    if (typeof object.value === "string")
                        $util.base64.decode(object.value, message.value = $util.newBuffer($util.base64.length(object.value)), 0);
                    else if (object.value.length >= 0)
                        message.value = object.value;
                if (object.expiresAt != null)
                    if ($util.Long)
                        message.expiresAt = $util.Long.fromValue(object.expiresAt, true);
                    else if (typeof object.expiresAt === "string")
                        message.expiresAt = $parseInt(object.expiresAt, 10);
                    else if (typeof object.expiresAt === "number")
                        message.expiresAt = object.expiresAt;
                    else if (typeof object.expiresAt === "object")
                        message.expiresAt = new $util.LongBits(object.expiresAt.low >>> 0, object.expiresAt.high >>> 0).toNumber(true);
                if (object.shortTombstone != null)
                    if (object.shortTombstone)
                        message.shortTombstone = $Boolean(object.shortTombstone);
                if (object.receivedAt != null)
                    if ($util.Long)
                        message.receivedAt = $util.Long.fromValue(object.receivedAt, true);
                    else if (typeof object.receivedAt === "string")
                        message.receivedAt = $parseInt(object.receivedAt, 10);
                    else if (typeof object.receivedAt === "number")
                        message.receivedAt = object.receivedAt;
                    else if (typeof object.receivedAt === "object")
                        message.receivedAt = new $util.LongBits(object.receivedAt.low >>> 0, object.receivedAt.high >>> 0).toNumber(true);
                return message;
            };

            Entry.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.version = "";
                    object.shortTombstone = false;
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    object.contentType = message.contentType;
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    object.value = options.bytes === $String ? $util.base64.encode(message.value, 0, message.value.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.value) : message.value;
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
                    else if (typeof message.expiresAt === "number")
                        object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
                    else
                        object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
                if (message.shortTombstone != null && $Object.hasOwnProperty.call(message, "shortTombstone"))
                    object.shortTombstone = message.shortTombstone;
                if (message.receivedAt != null && $Object.hasOwnProperty.call(message, "receivedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.receivedAt = typeof message.receivedAt === "number" ? $BigInt(message.receivedAt) : $util.Long.fromBits(message.receivedAt.low >>> 0, message.receivedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.receivedAt === "number")
                        object.receivedAt = options.longs === $String ? $String(message.receivedAt) : message.receivedAt;
                    else
                        object.receivedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.receivedAt) : options.longs === $Number ? new $util.LongBits(message.receivedAt.low >>> 0, message.receivedAt.high >>> 0).toNumber(true) : message.receivedAt;
                return object;
            };

            Entry.prototype.toJSON = function() {
                return Entry.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Entry;
        })();

        v1.EntryHeader = (function() {

            const EntryHeader = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            EntryHeader.prototype.key = "";
            EntryHeader.prototype.version = "";
            EntryHeader.prototype.size = null;
            EntryHeader.prototype.expiresAt = null;
            EntryHeader.prototype.shortTombstone = false;
            EntryHeader.prototype.receivedAt = null;
            EntryHeader.prototype.contentType = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(EntryHeader.prototype, "_size", {
                get: $util.oneOfGetter($oneOfFields = ["size"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(EntryHeader.prototype, "_expiresAt", {
                get: $util.oneOfGetter($oneOfFields = ["expiresAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(EntryHeader.prototype, "_receivedAt", {
                get: $util.oneOfGetter($oneOfFields = ["receivedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(EntryHeader.prototype, "_contentType", {
                get: $util.oneOfGetter($oneOfFields = ["contentType"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            EntryHeader.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    writer.uint32(24).uint32(message.size);
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    writer.uint32(32).uint64(message.expiresAt);
                if (message.shortTombstone != null && $Object.hasOwnProperty.call(message, "shortTombstone") && message.shortTombstone !== false)
                    writer.uint32(40).bool(message.shortTombstone);
                if (message.receivedAt != null && $Object.hasOwnProperty.call(message, "receivedAt"))
                    writer.uint32(48).uint64(message.receivedAt);
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    writer.uint32(58).string(message.contentType);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            EntryHeader.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.EntryHeader();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            message.size = reader.uint32();
                            message._size = "size";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            message.expiresAt = reader.uint64();
                            message._expiresAt = "expiresAt";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.shortTombstone = value;
                            else
                                delete message.shortTombstone;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            message.receivedAt = reader.uint64();
                            message._receivedAt = "receivedAt";
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            message.contentType = reader.stringVerify();
                            message._contentType = "contentType";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            EntryHeader.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.EntryHeader)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.EntryHeader: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.EntryHeader();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.size != null)
                    message.size = object.size >>> 0;
                if (object.expiresAt != null)
                    if ($util.Long)
                        message.expiresAt = $util.Long.fromValue(object.expiresAt, true);
                    else if (typeof object.expiresAt === "string")
                        message.expiresAt = $parseInt(object.expiresAt, 10);
                    else if (typeof object.expiresAt === "number")
                        message.expiresAt = object.expiresAt;
                    else if (typeof object.expiresAt === "object")
                        message.expiresAt = new $util.LongBits(object.expiresAt.low >>> 0, object.expiresAt.high >>> 0).toNumber(true);
                if (object.shortTombstone != null)
                    if (object.shortTombstone)
                        message.shortTombstone = $Boolean(object.shortTombstone);
                if (object.receivedAt != null)
                    if ($util.Long)
                        message.receivedAt = $util.Long.fromValue(object.receivedAt, true);
                    else if (typeof object.receivedAt === "string")
                        message.receivedAt = $parseInt(object.receivedAt, 10);
                    else if (typeof object.receivedAt === "number")
                        message.receivedAt = object.receivedAt;
                    else if (typeof object.receivedAt === "object")
                        message.receivedAt = new $util.LongBits(object.receivedAt.low >>> 0, object.receivedAt.high >>> 0).toNumber(true);
                if (object.contentType != null)
                    message.contentType = $String(object.contentType);
                return message;
            };

            EntryHeader.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.version = "";
                    object.shortTombstone = false;
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    object.size = message.size;
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
                    else if (typeof message.expiresAt === "number")
                        object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
                    else
                        object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
                if (message.shortTombstone != null && $Object.hasOwnProperty.call(message, "shortTombstone"))
                    object.shortTombstone = message.shortTombstone;
                if (message.receivedAt != null && $Object.hasOwnProperty.call(message, "receivedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.receivedAt = typeof message.receivedAt === "number" ? $BigInt(message.receivedAt) : $util.Long.fromBits(message.receivedAt.low >>> 0, message.receivedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.receivedAt === "number")
                        object.receivedAt = options.longs === $String ? $String(message.receivedAt) : message.receivedAt;
                    else
                        object.receivedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.receivedAt) : options.longs === $Number ? new $util.LongBits(message.receivedAt.low >>> 0, message.receivedAt.high >>> 0).toNumber(true) : message.receivedAt;
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    object.contentType = message.contentType;
                return object;
            };

            EntryHeader.prototype.toJSON = function() {
                return EntryHeader.toObject(this, $protobuf.util.toJSONOptions);
            };

            return EntryHeader;
        })();

        v1.Update = (function() {

            const Update = function (properties) {
                this.entries = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Update.prototype.entries = $util.emptyArray;

            Update.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.entries != null && message.entries.length)
                    for (let i = 0; i < message.entries.length; ++i)
                        $root.dnd.v1.Entry.encode(message.entries[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Update.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Update();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.entries && message.entries.length))
                                message.entries = [];
                            message.entries.push($root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Update.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Update)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Update: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Update();
                if (object.entries) {
                    if (!$Array.isArray(object.entries))
                        throw $TypeError(".dnd.v1.Update.entries: array expected");
                    message.entries = $Array(object.entries.length);
                    for (let i = 0; i < object.entries.length; ++i) {
                        if (!$util.isObject(object.entries[i]))
                            throw $TypeError(".dnd.v1.Update.entries: object expected");
                        message.entries[i] = $root.dnd.v1.Entry.fromObject(object.entries[i], _depth + 1);
                    }
                }
                return message;
            };

            Update.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.entries = [];
                if (message.entries && message.entries.length) {
                    object.entries = $Array(message.entries.length);
                    for (let j = 0; j < message.entries.length; ++j)
                        object.entries[j] = $root.dnd.v1.Entry.toObject(message.entries[j], options, _depth + 1);
                }
                return object;
            };

            Update.prototype.toJSON = function() {
                return Update.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Update;
        })();

        v1.Packet = (function() {

            const Packet = function (properties) {
                this.updates = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Packet.prototype.cluster = "";
            Packet.prototype.sender = "";
            Packet.prototype.incarnation = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            Packet.prototype.membershipDigest = 0;
            Packet.prototype.requestState = false;
            Packet.prototype.hasMore = false;
            Packet.prototype.ping = null;
            Packet.prototype.ack = null;
            Packet.prototype.pingRequest = null;
            Packet.prototype.nack = null;
            Packet.prototype.syncRequest = null;
            Packet.prototype.updates = $util.emptyArray;
            Packet.prototype.recipient = "";
            Packet.prototype.join = false;
            Packet.prototype.clusterId = "";
            Packet.prototype.invitation = null;
            Packet.prototype.waitingAddress = "";
            Packet.prototype.ephemeral = false;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_ping", {
                get: $util.oneOfGetter($oneOfFields = ["ping"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_ack", {
                get: $util.oneOfGetter($oneOfFields = ["ack"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_pingRequest", {
                get: $util.oneOfGetter($oneOfFields = ["pingRequest"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_nack", {
                get: $util.oneOfGetter($oneOfFields = ["nack"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_syncRequest", {
                get: $util.oneOfGetter($oneOfFields = ["syncRequest"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Packet.prototype, "_invitation", {
                get: $util.oneOfGetter($oneOfFields = ["invitation"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Packet.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.cluster != null && $Object.hasOwnProperty.call(message, "cluster") && message.cluster !== "")
                    writer.uint32(10).string(message.cluster);
                if (message.sender != null && $Object.hasOwnProperty.call(message, "sender") && message.sender !== "")
                    writer.uint32(18).string(message.sender);
                if (message.incarnation != null && $Object.hasOwnProperty.call(message, "incarnation") && (typeof message.incarnation === "object" ? message.incarnation.low || message.incarnation.high : message.incarnation !== 0))
                    writer.uint32(24).uint64(message.incarnation);
                if (message.membershipDigest != null && $Object.hasOwnProperty.call(message, "membershipDigest") && message.membershipDigest !== 0)
                    writer.uint32(37).fixed32(message.membershipDigest);
                if (message.requestState != null && $Object.hasOwnProperty.call(message, "requestState") && message.requestState !== false)
                    writer.uint32(40).bool(message.requestState);
                if (message.hasMore != null && $Object.hasOwnProperty.call(message, "hasMore") && message.hasMore !== false)
                    writer.uint32(48).bool(message.hasMore);
                if (message.ping != null && $Object.hasOwnProperty.call(message, "ping"))
                    $root.dnd.v1.Ping.encode(message.ping, writer.uint32(58).fork(), _depth + 1).ldelim();
                if (message.ack != null && $Object.hasOwnProperty.call(message, "ack"))
                    $root.dnd.v1.Ack.encode(message.ack, writer.uint32(66).fork(), _depth + 1).ldelim();
                if (message.pingRequest != null && $Object.hasOwnProperty.call(message, "pingRequest"))
                    $root.dnd.v1.PingRequest.encode(message.pingRequest, writer.uint32(74).fork(), _depth + 1).ldelim();
                if (message.nack != null && $Object.hasOwnProperty.call(message, "nack"))
                    $root.dnd.v1.Nack.encode(message.nack, writer.uint32(82).fork(), _depth + 1).ldelim();
                if (message.syncRequest != null && $Object.hasOwnProperty.call(message, "syncRequest"))
                    $root.dnd.v1.SyncRequest.encode(message.syncRequest, writer.uint32(90).fork(), _depth + 1).ldelim();
                if (message.updates != null && message.updates.length)
                    for (let i = 0; i < message.updates.length; ++i)
                        $root.dnd.v1.MemberUpdate.encode(message.updates[i], writer.uint32(98).fork(), _depth + 1).ldelim();
                if (message.recipient != null && $Object.hasOwnProperty.call(message, "recipient") && message.recipient !== "")
                    writer.uint32(106).string(message.recipient);
                if (message.join != null && $Object.hasOwnProperty.call(message, "join") && message.join !== false)
                    writer.uint32(112).bool(message.join);
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId") && message.clusterId !== "")
                    writer.uint32(130).string(message.clusterId);
                if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation"))
                    $root.dnd.v1.Invitation.encode(message.invitation, writer.uint32(146).fork(), _depth + 1).ldelim();
                if (message.waitingAddress != null && $Object.hasOwnProperty.call(message, "waitingAddress") && message.waitingAddress !== "")
                    writer.uint32(162).string(message.waitingAddress);
                if (message.ephemeral != null && $Object.hasOwnProperty.call(message, "ephemeral") && message.ephemeral !== false)
                    writer.uint32(168).bool(message.ephemeral);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Packet.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Packet();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.cluster = value;
                            else
                                delete message.cluster;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.sender = value;
                            else
                                delete message.sender;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.incarnation = value;
                            else
                                delete message.incarnation;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 5)
                                break;
                            if (value = reader.fixed32())
                                message.membershipDigest = value;
                            else
                                delete message.membershipDigest;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.requestState = value;
                            else
                                delete message.requestState;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.hasMore = value;
                            else
                                delete message.hasMore;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            message.ping = $root.dnd.v1.Ping.decode(reader, reader.size(), $undefined, _depth + 1, message.ping);
                            message._ping = "ping";
                            continue;
                        }
                    case 8: {
                            if (wireType !== 2)
                                break;
                            message.ack = $root.dnd.v1.Ack.decode(reader, reader.size(), $undefined, _depth + 1, message.ack);
                            message._ack = "ack";
                            continue;
                        }
                    case 9: {
                            if (wireType !== 2)
                                break;
                            message.pingRequest = $root.dnd.v1.PingRequest.decode(reader, reader.size(), $undefined, _depth + 1, message.pingRequest);
                            message._pingRequest = "pingRequest";
                            continue;
                        }
                    case 10: {
                            if (wireType !== 2)
                                break;
                            message.nack = $root.dnd.v1.Nack.decode(reader, reader.size(), $undefined, _depth + 1, message.nack);
                            message._nack = "nack";
                            continue;
                        }
                    case 11: {
                            if (wireType !== 2)
                                break;
                            message.syncRequest = $root.dnd.v1.SyncRequest.decode(reader, reader.size(), $undefined, _depth + 1, message.syncRequest);
                            message._syncRequest = "syncRequest";
                            continue;
                        }
                    case 12: {
                            if (wireType !== 2)
                                break;
                            if (!(message.updates && message.updates.length))
                                message.updates = [];
                            message.updates.push($root.dnd.v1.MemberUpdate.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 13: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.recipient = value;
                            else
                                delete message.recipient;
                            continue;
                        }
                    case 14: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.join = value;
                            else
                                delete message.join;
                            continue;
                        }
                    case 16: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.clusterId = value;
                            else
                                delete message.clusterId;
                            continue;
                        }
                    case 18: {
                            if (wireType !== 2)
                                break;
                            message.invitation = $root.dnd.v1.Invitation.decode(reader, reader.size(), $undefined, _depth + 1, message.invitation);
                            message._invitation = "invitation";
                            continue;
                        }
                    case 20: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.waitingAddress = value;
                            else
                                delete message.waitingAddress;
                            continue;
                        }
                    case 21: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.ephemeral = value;
                            else
                                delete message.ephemeral;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Packet.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Packet)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Packet: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Packet();
                if (object.cluster != null)
                    if (typeof object.cluster !== "string" || object.cluster.length)
                        message.cluster = $String(object.cluster);
                if (object.sender != null)
                    if (typeof object.sender !== "string" || object.sender.length)
                        message.sender = $String(object.sender);
                if (object.incarnation != null)
                    if (typeof object.incarnation === "object" ? object.incarnation.low || object.incarnation.high : $Number(object.incarnation) !== 0)
                        if ($util.Long)
                            message.incarnation = $util.Long.fromValue(object.incarnation, true);
                        else if (typeof object.incarnation === "string")
                            message.incarnation = $parseInt(object.incarnation, 10);
                        else if (typeof object.incarnation === "number")
                            message.incarnation = object.incarnation;
                        else if (typeof object.incarnation === "object")
                            message.incarnation = new $util.LongBits(object.incarnation.low >>> 0, object.incarnation.high >>> 0).toNumber(true);
                if (object.membershipDigest != null)
                    if ($Number(object.membershipDigest) !== 0)
                        message.membershipDigest = object.membershipDigest >>> 0;
                if (object.requestState != null)
                    if (object.requestState)
                        message.requestState = $Boolean(object.requestState);
                if (object.hasMore != null)
                    if (object.hasMore)
                        message.hasMore = $Boolean(object.hasMore);
                if (object.ping != null) {
                    if (!$util.isObject(object.ping))
                        throw $TypeError(".dnd.v1.Packet.ping: object expected");
                    message.ping = $root.dnd.v1.Ping.fromObject(object.ping, _depth + 1);
                }
                if (object.ack != null) {
                    if (!$util.isObject(object.ack))
                        throw $TypeError(".dnd.v1.Packet.ack: object expected");
                    message.ack = $root.dnd.v1.Ack.fromObject(object.ack, _depth + 1);
                }
                if (object.pingRequest != null) {
                    if (!$util.isObject(object.pingRequest))
                        throw $TypeError(".dnd.v1.Packet.pingRequest: object expected");
                    message.pingRequest = $root.dnd.v1.PingRequest.fromObject(object.pingRequest, _depth + 1);
                }
                if (object.nack != null) {
                    if (!$util.isObject(object.nack))
                        throw $TypeError(".dnd.v1.Packet.nack: object expected");
                    message.nack = $root.dnd.v1.Nack.fromObject(object.nack, _depth + 1);
                }
                if (object.syncRequest != null) {
                    if (!$util.isObject(object.syncRequest))
                        throw $TypeError(".dnd.v1.Packet.syncRequest: object expected");
                    message.syncRequest = $root.dnd.v1.SyncRequest.fromObject(object.syncRequest, _depth + 1);
                }
                if (object.updates) {
                    if (!$Array.isArray(object.updates))
                        throw $TypeError(".dnd.v1.Packet.updates: array expected");
                    message.updates = $Array(object.updates.length);
                    for (let i = 0; i < object.updates.length; ++i) {
                        if (!$util.isObject(object.updates[i]))
                            throw $TypeError(".dnd.v1.Packet.updates: object expected");
                        message.updates[i] = $root.dnd.v1.MemberUpdate.fromObject(object.updates[i], _depth + 1);
                    }
                }
                if (object.recipient != null)
                    if (typeof object.recipient !== "string" || object.recipient.length)
                        message.recipient = $String(object.recipient);
                if (object.join != null)
                    if (object.join)
                        message.join = $Boolean(object.join);
                if (object.clusterId != null)
                    if (typeof object.clusterId !== "string" || object.clusterId.length)
                        message.clusterId = $String(object.clusterId);
                if (object.invitation != null) {
                    if (!$util.isObject(object.invitation))
                        throw $TypeError(".dnd.v1.Packet.invitation: object expected");
                    message.invitation = $root.dnd.v1.Invitation.fromObject(object.invitation, _depth + 1);
                }
                if (object.waitingAddress != null)
                    if (typeof object.waitingAddress !== "string" || object.waitingAddress.length)
                        message.waitingAddress = $String(object.waitingAddress);
                if (object.ephemeral != null)
                    if (object.ephemeral)
                        message.ephemeral = $Boolean(object.ephemeral);
                return message;
            };

            Packet.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.updates = [];
                if (options.defaults) {
                    object.cluster = "";
                    object.sender = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.incarnation = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.incarnation = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.membershipDigest = 0;
                    object.requestState = false;
                    object.hasMore = false;
                    object.recipient = "";
                    object.join = false;
                    object.clusterId = "";
                    object.waitingAddress = "";
                    object.ephemeral = false;
                }
                if (message.cluster != null && $Object.hasOwnProperty.call(message, "cluster"))
                    object.cluster = message.cluster;
                if (message.sender != null && $Object.hasOwnProperty.call(message, "sender"))
                    object.sender = message.sender;
                if (message.incarnation != null && $Object.hasOwnProperty.call(message, "incarnation"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.incarnation = typeof message.incarnation === "number" ? $BigInt(message.incarnation) : $util.Long.fromBits(message.incarnation.low >>> 0, message.incarnation.high >>> 0, true).toBigInt();
                    else if (typeof message.incarnation === "number")
                        object.incarnation = options.longs === $String ? $String(message.incarnation) : message.incarnation;
                    else
                        object.incarnation = options.longs === $String ? $util.Long.prototype.toString.call(message.incarnation) : options.longs === $Number ? new $util.LongBits(message.incarnation.low >>> 0, message.incarnation.high >>> 0).toNumber(true) : message.incarnation;
                if (message.membershipDigest != null && $Object.hasOwnProperty.call(message, "membershipDigest"))
                    object.membershipDigest = message.membershipDigest;
                if (message.requestState != null && $Object.hasOwnProperty.call(message, "requestState"))
                    object.requestState = message.requestState;
                if (message.hasMore != null && $Object.hasOwnProperty.call(message, "hasMore"))
                    object.hasMore = message.hasMore;
                if (message.ping != null && $Object.hasOwnProperty.call(message, "ping"))
                    object.ping = $root.dnd.v1.Ping.toObject(message.ping, options, _depth + 1);
                if (message.ack != null && $Object.hasOwnProperty.call(message, "ack"))
                    object.ack = $root.dnd.v1.Ack.toObject(message.ack, options, _depth + 1);
                if (message.pingRequest != null && $Object.hasOwnProperty.call(message, "pingRequest"))
                    object.pingRequest = $root.dnd.v1.PingRequest.toObject(message.pingRequest, options, _depth + 1);
                if (message.nack != null && $Object.hasOwnProperty.call(message, "nack"))
                    object.nack = $root.dnd.v1.Nack.toObject(message.nack, options, _depth + 1);
                if (message.syncRequest != null && $Object.hasOwnProperty.call(message, "syncRequest"))
                    object.syncRequest = $root.dnd.v1.SyncRequest.toObject(message.syncRequest, options, _depth + 1);
                if (message.updates && message.updates.length) {
                    object.updates = $Array(message.updates.length);
                    for (let j = 0; j < message.updates.length; ++j)
                        object.updates[j] = $root.dnd.v1.MemberUpdate.toObject(message.updates[j], options, _depth + 1);
                }
                if (message.recipient != null && $Object.hasOwnProperty.call(message, "recipient"))
                    object.recipient = message.recipient;
                if (message.join != null && $Object.hasOwnProperty.call(message, "join"))
                    object.join = message.join;
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId"))
                    object.clusterId = message.clusterId;
                if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation"))
                    object.invitation = $root.dnd.v1.Invitation.toObject(message.invitation, options, _depth + 1);
                if (message.waitingAddress != null && $Object.hasOwnProperty.call(message, "waitingAddress"))
                    object.waitingAddress = message.waitingAddress;
                if (message.ephemeral != null && $Object.hasOwnProperty.call(message, "ephemeral"))
                    object.ephemeral = message.ephemeral;
                return object;
            };

            Packet.prototype.toJSON = function() {
                return Packet.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Packet;
        })();

        v1.Invitation = (function() {

            const Invitation = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Invitation.prototype.wasMember = false;
            Invitation.prototype.runningForMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            Invitation.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.wasMember != null && $Object.hasOwnProperty.call(message, "wasMember") && message.wasMember !== false)
                    writer.uint32(8).bool(message.wasMember);
                if (message.runningForMs != null && $Object.hasOwnProperty.call(message, "runningForMs") && (typeof message.runningForMs === "object" ? message.runningForMs.low || message.runningForMs.high : message.runningForMs !== 0))
                    writer.uint32(16).uint64(message.runningForMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Invitation.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Invitation();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.wasMember = value;
                            else
                                delete message.wasMember;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.runningForMs = value;
                            else
                                delete message.runningForMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Invitation.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Invitation)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Invitation: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Invitation();
                if (object.wasMember != null)
                    if (object.wasMember)
                        message.wasMember = $Boolean(object.wasMember);
                if (object.runningForMs != null)
                    if (typeof object.runningForMs === "object" ? object.runningForMs.low || object.runningForMs.high : $Number(object.runningForMs) !== 0)
                        if ($util.Long)
                            message.runningForMs = $util.Long.fromValue(object.runningForMs, true);
                        else if (typeof object.runningForMs === "string")
                            message.runningForMs = $parseInt(object.runningForMs, 10);
                        else if (typeof object.runningForMs === "number")
                            message.runningForMs = object.runningForMs;
                        else if (typeof object.runningForMs === "object")
                            message.runningForMs = new $util.LongBits(object.runningForMs.low >>> 0, object.runningForMs.high >>> 0).toNumber(true);
                return message;
            };

            Invitation.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.wasMember = false;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.runningForMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.runningForMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.wasMember != null && $Object.hasOwnProperty.call(message, "wasMember"))
                    object.wasMember = message.wasMember;
                if (message.runningForMs != null && $Object.hasOwnProperty.call(message, "runningForMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.runningForMs = typeof message.runningForMs === "number" ? $BigInt(message.runningForMs) : $util.Long.fromBits(message.runningForMs.low >>> 0, message.runningForMs.high >>> 0, true).toBigInt();
                    else if (typeof message.runningForMs === "number")
                        object.runningForMs = options.longs === $String ? $String(message.runningForMs) : message.runningForMs;
                    else
                        object.runningForMs = options.longs === $String ? $util.Long.prototype.toString.call(message.runningForMs) : options.longs === $Number ? new $util.LongBits(message.runningForMs.low >>> 0, message.runningForMs.high >>> 0).toNumber(true) : message.runningForMs;
                return object;
            };

            Invitation.prototype.toJSON = function() {
                return Invitation.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Invitation;
        })();

        v1.Ping = (function() {

            const Ping = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Ping.prototype.sequence = 0;

            Ping.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && message.sequence !== 0)
                    writer.uint32(8).uint32(message.sequence);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Ping.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Ping();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Ping.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Ping)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Ping: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Ping();
                if (object.sequence != null)
                    if ($Number(object.sequence) !== 0)
                        message.sequence = object.sequence >>> 0;
                return message;
            };

            Ping.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.sequence = 0;
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    object.sequence = message.sequence;
                return object;
            };

            Ping.prototype.toJSON = function() {
                return Ping.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Ping;
        })();

        v1.Ack = (function() {

            const Ack = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Ack.prototype.sequence = 0;
            Ack.prototype.timeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            Ack.prototype.targetId = "";

            Ack.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && message.sequence !== 0)
                    writer.uint32(8).uint32(message.sequence);
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs") && (typeof message.timeMs === "object" ? message.timeMs.low || message.timeMs.high : message.timeMs !== 0))
                    writer.uint32(16).uint64(message.timeMs);
                if (message.targetId != null && $Object.hasOwnProperty.call(message, "targetId") && message.targetId !== "")
                    writer.uint32(26).string(message.targetId);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Ack.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Ack();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.timeMs = value;
                            else
                                delete message.timeMs;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.targetId = value;
                            else
                                delete message.targetId;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Ack.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Ack)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Ack: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Ack();
                if (object.sequence != null)
                    if ($Number(object.sequence) !== 0)
                        message.sequence = object.sequence >>> 0;
                if (object.timeMs != null)
                    if (typeof object.timeMs === "object" ? object.timeMs.low || object.timeMs.high : $Number(object.timeMs) !== 0)
                        if ($util.Long)
                            message.timeMs = $util.Long.fromValue(object.timeMs, true);
                        else if (typeof object.timeMs === "string")
                            message.timeMs = $parseInt(object.timeMs, 10);
                        else if (typeof object.timeMs === "number")
                            message.timeMs = object.timeMs;
                        else if (typeof object.timeMs === "object")
                            message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                if (object.targetId != null)
                    if (typeof object.targetId !== "string" || object.targetId.length)
                        message.targetId = $String(object.targetId);
                return message;
            };

            Ack.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.sequence = 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.timeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.timeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.targetId = "";
                }
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    object.sequence = message.sequence;
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                if (message.targetId != null && $Object.hasOwnProperty.call(message, "targetId"))
                    object.targetId = message.targetId;
                return object;
            };

            Ack.prototype.toJSON = function() {
                return Ack.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Ack;
        })();

        v1.PingRequest = (function() {

            const PingRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PingRequest.prototype.sequence = 0;
            PingRequest.prototype.address = "";
            PingRequest.prototype.timeoutMs = 0;

            PingRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && message.sequence !== 0)
                    writer.uint32(8).uint32(message.sequence);
                if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
                    writer.uint32(18).string(message.address);
                if (message.timeoutMs != null && $Object.hasOwnProperty.call(message, "timeoutMs") && message.timeoutMs !== 0)
                    writer.uint32(24).uint32(message.timeoutMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PingRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PingRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.address = value;
                            else
                                delete message.address;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.timeoutMs = value;
                            else
                                delete message.timeoutMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PingRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PingRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PingRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PingRequest();
                if (object.sequence != null)
                    if ($Number(object.sequence) !== 0)
                        message.sequence = object.sequence >>> 0;
                if (object.address != null)
                    if (typeof object.address !== "string" || object.address.length)
                        message.address = $String(object.address);
                if (object.timeoutMs != null)
                    if ($Number(object.timeoutMs) !== 0)
                        message.timeoutMs = object.timeoutMs >>> 0;
                return message;
            };

            PingRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.sequence = 0;
                    object.address = "";
                    object.timeoutMs = 0;
                }
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    object.sequence = message.sequence;
                if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
                    object.address = message.address;
                if (message.timeoutMs != null && $Object.hasOwnProperty.call(message, "timeoutMs"))
                    object.timeoutMs = message.timeoutMs;
                return object;
            };

            PingRequest.prototype.toJSON = function() {
                return PingRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PingRequest;
        })();

        v1.Nack = (function() {

            const Nack = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Nack.prototype.sequence = 0;

            Nack.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && message.sequence !== 0)
                    writer.uint32(8).uint32(message.sequence);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Nack.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Nack();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Nack.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Nack)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Nack: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Nack();
                if (object.sequence != null)
                    if ($Number(object.sequence) !== 0)
                        message.sequence = object.sequence >>> 0;
                return message;
            };

            Nack.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.sequence = 0;
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    object.sequence = message.sequence;
                return object;
            };

            Nack.prototype.toJSON = function() {
                return Nack.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Nack;
        })();

        v1.SyncRequest = (function() {

            const SyncRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            SyncRequest.prototype.digests = $util.newBuffer([]);

            SyncRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.digests != null && $Object.hasOwnProperty.call(message, "digests") && message.digests.length)
                    writer.uint32(10).bytes(message.digests);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            SyncRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.SyncRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.digests = value;
                            else
                                delete message.digests;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            SyncRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.SyncRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.SyncRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.SyncRequest();
                if (object.digests != null)
                    if (object.digests.length)
                        if (typeof object.digests === "string")
                            $util.base64.decode(object.digests, message.digests = $util.newBuffer($util.base64.length(object.digests)), 0);
                        else if (object.digests.length >= 0)
                            message.digests = object.digests;
                return message;
            };

            SyncRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if (options.bytes === $String)
                        object.digests = "";
                    else {
                        object.digests = [];
                        if (options.bytes !== $Array)
                            object.digests = $util.newBuffer(object.digests);
                    }
                if (message.digests != null && $Object.hasOwnProperty.call(message, "digests"))
                    object.digests = options.bytes === $String ? $util.base64.encode(message.digests, 0, message.digests.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.digests) : message.digests;
                return object;
            };

            SyncRequest.prototype.toJSON = function() {
                return SyncRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return SyncRequest;
        })();

        v1.MemberState = (function() {
            const valuesById = $Object.create(null), values = $Object.create(valuesById);
            values[valuesById[0] = "MEMBER_STATE_UNSPECIFIED"] = 0;
            values[valuesById[1] = "MEMBER_STATE_ALIVE"] = 1;
            values[valuesById[2] = "MEMBER_STATE_SUSPECT"] = 2;
            values[valuesById[3] = "MEMBER_STATE_DEAD"] = 3;
            values[valuesById[4] = "MEMBER_STATE_STOPPED"] = 4;
            values[valuesById[5] = "MEMBER_STATE_LEFT"] = 5;
            values[valuesById[6] = "MEMBER_STATE_FORGOTTEN"] = 6;
            return values;
        })();

        v1.MemberUpdate = (function() {

            const MemberUpdate = function (properties) {
                this.suspectedBy = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            MemberUpdate.prototype.id = "";
            MemberUpdate.prototype.generation = 0;
            MemberUpdate.prototype.incarnation = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            MemberUpdate.prototype.startedAtUs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            MemberUpdate.prototype.state = 0;
            MemberUpdate.prototype.address = "";
            MemberUpdate.prototype.name = "";
            MemberUpdate.prototype.metadata = "";
            MemberUpdate.prototype.ephemeral = false;
            MemberUpdate.prototype.stalled = false;
            MemberUpdate.prototype.suspectedBy = $util.emptyArray;

            MemberUpdate.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.id != null && $Object.hasOwnProperty.call(message, "id") && message.id !== "")
                    writer.uint32(10).string(message.id);
                if (message.generation != null && $Object.hasOwnProperty.call(message, "generation") && message.generation !== 0)
                    writer.uint32(16).uint32(message.generation);
                if (message.incarnation != null && $Object.hasOwnProperty.call(message, "incarnation") && (typeof message.incarnation === "object" ? message.incarnation.low || message.incarnation.high : message.incarnation !== 0))
                    writer.uint32(24).uint64(message.incarnation);
                if (message.startedAtUs != null && $Object.hasOwnProperty.call(message, "startedAtUs") && (typeof message.startedAtUs === "object" ? message.startedAtUs.low || message.startedAtUs.high : message.startedAtUs !== 0))
                    writer.uint32(32).uint64(message.startedAtUs);
                if (message.state != null && $Object.hasOwnProperty.call(message, "state") && message.state !== 0)
                    writer.uint32(40).int32(message.state);
                if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
                    writer.uint32(50).string(message.address);
                if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
                    writer.uint32(58).string(message.name);
                if (message.metadata != null && $Object.hasOwnProperty.call(message, "metadata") && message.metadata !== "")
                    writer.uint32(66).string(message.metadata);
                if (message.ephemeral != null && $Object.hasOwnProperty.call(message, "ephemeral") && message.ephemeral !== false)
                    writer.uint32(72).bool(message.ephemeral);
                if (message.stalled != null && $Object.hasOwnProperty.call(message, "stalled") && message.stalled !== false)
                    writer.uint32(80).bool(message.stalled);
                if (message.suspectedBy != null && message.suspectedBy.length)
                    for (let i = 0; i < message.suspectedBy.length; ++i)
                        writer.uint32(90).string(message.suspectedBy[i]);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            MemberUpdate.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.MemberUpdate();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.id = value;
                            else
                                delete message.id;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.generation = value;
                            else
                                delete message.generation;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.incarnation = value;
                            else
                                delete message.incarnation;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.startedAtUs = value;
                            else
                                delete message.startedAtUs;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.int32())
                                message.state = value;
                            else
                                delete message.state;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.address = value;
                            else
                                delete message.address;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.name = value;
                            else
                                delete message.name;
                            continue;
                        }
                    case 8: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.metadata = value;
                            else
                                delete message.metadata;
                            continue;
                        }
                    case 9: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.ephemeral = value;
                            else
                                delete message.ephemeral;
                            continue;
                        }
                    case 10: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.stalled = value;
                            else
                                delete message.stalled;
                            continue;
                        }
                    case 11: {
                            if (wireType !== 2)
                                break;
                            if (!(message.suspectedBy && message.suspectedBy.length))
                                message.suspectedBy = [];
                            message.suspectedBy.push(reader.stringVerify());
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            MemberUpdate.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.MemberUpdate)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.MemberUpdate: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.MemberUpdate();
                if (object.id != null)
                    if (typeof object.id !== "string" || object.id.length)
                        message.id = $String(object.id);
                if (object.generation != null)
                    if ($Number(object.generation) !== 0)
                        message.generation = object.generation >>> 0;
                if (object.incarnation != null)
                    if (typeof object.incarnation === "object" ? object.incarnation.low || object.incarnation.high : $Number(object.incarnation) !== 0)
                        if ($util.Long)
                            message.incarnation = $util.Long.fromValue(object.incarnation, true);
                        else if (typeof object.incarnation === "string")
                            message.incarnation = $parseInt(object.incarnation, 10);
                        else if (typeof object.incarnation === "number")
                            message.incarnation = object.incarnation;
                        else if (typeof object.incarnation === "object")
                            message.incarnation = new $util.LongBits(object.incarnation.low >>> 0, object.incarnation.high >>> 0).toNumber(true);
                if (object.startedAtUs != null)
                    if (typeof object.startedAtUs === "object" ? object.startedAtUs.low || object.startedAtUs.high : $Number(object.startedAtUs) !== 0)
                        if ($util.Long)
                            message.startedAtUs = $util.Long.fromValue(object.startedAtUs, true);
                        else if (typeof object.startedAtUs === "string")
                            message.startedAtUs = $parseInt(object.startedAtUs, 10);
                        else if (typeof object.startedAtUs === "number")
                            message.startedAtUs = object.startedAtUs;
                        else if (typeof object.startedAtUs === "object")
                            message.startedAtUs = new $util.LongBits(object.startedAtUs.low >>> 0, object.startedAtUs.high >>> 0).toNumber(true);
                if (object.state !== 0 && (typeof object.state !== "string" || $root.dnd.v1.MemberState[object.state] !== 0))
                    switch (object.state) {
                    case "MEMBER_STATE_UNSPECIFIED":
                    case 0:
                        message.state = 0;
                        break;
                    case "MEMBER_STATE_ALIVE":
                    case 1:
                        message.state = 1;
                        break;
                    case "MEMBER_STATE_SUSPECT":
                    case 2:
                        message.state = 2;
                        break;
                    case "MEMBER_STATE_DEAD":
                    case 3:
                        message.state = 3;
                        break;
                    case "MEMBER_STATE_STOPPED":
                    case 4:
                        message.state = 4;
                        break;
                    case "MEMBER_STATE_LEFT":
                    case 5:
                        message.state = 5;
                        break;
                    case "MEMBER_STATE_FORGOTTEN":
                    case 6:
                        message.state = 6;
                        break;
                    default:
                        if (typeof object.state === "number" && (object.state | 0) === object.state)
                            message.state = object.state;
                    }
                if (object.address != null)
                    if (typeof object.address !== "string" || object.address.length)
                        message.address = $String(object.address);
                if (object.name != null)
                    if (typeof object.name !== "string" || object.name.length)
                        message.name = $String(object.name);
                if (object.metadata != null)
                    if (typeof object.metadata !== "string" || object.metadata.length)
                        message.metadata = $String(object.metadata);
                if (object.ephemeral != null)
                    if (object.ephemeral)
                        message.ephemeral = $Boolean(object.ephemeral);
                if (object.stalled != null)
                    if (object.stalled)
                        message.stalled = $Boolean(object.stalled);
                if (object.suspectedBy) {
                    if (!$Array.isArray(object.suspectedBy))
                        throw $TypeError(".dnd.v1.MemberUpdate.suspectedBy: array expected");
                    message.suspectedBy = $Array(object.suspectedBy.length);
                    for (let i = 0; i < object.suspectedBy.length; ++i)
                        message.suspectedBy[i] = $String(object.suspectedBy[i]);
                }
                return message;
            };

            MemberUpdate.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.suspectedBy = [];
                if (options.defaults) {
                    object.id = "";
                    object.generation = 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.incarnation = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.incarnation = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.startedAtUs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.startedAtUs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.state = options.enums === $String ? "MEMBER_STATE_UNSPECIFIED" : 0;
                    object.address = "";
                    object.name = "";
                    object.metadata = "";
                    object.ephemeral = false;
                    object.stalled = false;
                }
                if (message.id != null && $Object.hasOwnProperty.call(message, "id"))
                    object.id = message.id;
                if (message.generation != null && $Object.hasOwnProperty.call(message, "generation"))
                    object.generation = message.generation;
                if (message.incarnation != null && $Object.hasOwnProperty.call(message, "incarnation"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.incarnation = typeof message.incarnation === "number" ? $BigInt(message.incarnation) : $util.Long.fromBits(message.incarnation.low >>> 0, message.incarnation.high >>> 0, true).toBigInt();
                    else if (typeof message.incarnation === "number")
                        object.incarnation = options.longs === $String ? $String(message.incarnation) : message.incarnation;
                    else
                        object.incarnation = options.longs === $String ? $util.Long.prototype.toString.call(message.incarnation) : options.longs === $Number ? new $util.LongBits(message.incarnation.low >>> 0, message.incarnation.high >>> 0).toNumber(true) : message.incarnation;
                if (message.startedAtUs != null && $Object.hasOwnProperty.call(message, "startedAtUs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.startedAtUs = typeof message.startedAtUs === "number" ? $BigInt(message.startedAtUs) : $util.Long.fromBits(message.startedAtUs.low >>> 0, message.startedAtUs.high >>> 0, true).toBigInt();
                    else if (typeof message.startedAtUs === "number")
                        object.startedAtUs = options.longs === $String ? $String(message.startedAtUs) : message.startedAtUs;
                    else
                        object.startedAtUs = options.longs === $String ? $util.Long.prototype.toString.call(message.startedAtUs) : options.longs === $Number ? new $util.LongBits(message.startedAtUs.low >>> 0, message.startedAtUs.high >>> 0).toNumber(true) : message.startedAtUs;
                if (message.state != null && $Object.hasOwnProperty.call(message, "state"))
                    object.state = options.enums === $String ? $root.dnd.v1.MemberState[message.state] === $undefined ? message.state : $root.dnd.v1.MemberState[message.state] : message.state;
                if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
                    object.address = message.address;
                if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
                    object.name = message.name;
                if (message.metadata != null && $Object.hasOwnProperty.call(message, "metadata"))
                    object.metadata = message.metadata;
                if (message.ephemeral != null && $Object.hasOwnProperty.call(message, "ephemeral"))
                    object.ephemeral = message.ephemeral;
                if (message.stalled != null && $Object.hasOwnProperty.call(message, "stalled"))
                    object.stalled = message.stalled;
                if (message.suspectedBy && message.suspectedBy.length) {
                    object.suspectedBy = $Array(message.suspectedBy.length);
                    for (let j = 0; j < message.suspectedBy.length; ++j)
                        object.suspectedBy[j] = message.suspectedBy[j];
                }
                return object;
            };

            MemberUpdate.prototype.toJSON = function() {
                return MemberUpdate.toObject(this, $protobuf.util.toJSONOptions);
            };

            return MemberUpdate;
        })();

        v1.RpcError = (function() {

            const RpcError = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            RpcError.prototype.code = "";
            RpcError.prototype.message = "";
            RpcError.prototype.cluster = "";
            RpcError.prototype.nodeId = "";

            RpcError.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.code != null && $Object.hasOwnProperty.call(message, "code") && message.code !== "")
                    writer.uint32(10).string(message.code);
                if (message.message != null && $Object.hasOwnProperty.call(message, "message") && message.message !== "")
                    writer.uint32(18).string(message.message);
                if (message.cluster != null && $Object.hasOwnProperty.call(message, "cluster") && message.cluster !== "")
                    writer.uint32(26).string(message.cluster);
                if (message.nodeId != null && $Object.hasOwnProperty.call(message, "nodeId") && message.nodeId !== "")
                    writer.uint32(34).string(message.nodeId);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            RpcError.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.RpcError();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.code = value;
                            else
                                delete message.code;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.message = value;
                            else
                                delete message.message;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.cluster = value;
                            else
                                delete message.cluster;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.nodeId = value;
                            else
                                delete message.nodeId;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            RpcError.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.RpcError)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.RpcError: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.RpcError();
                if (object.code != null)
                    if (typeof object.code !== "string" || object.code.length)
                        message.code = $String(object.code);
                if (object.message != null)
                    if (typeof object.message !== "string" || object.message.length)
                        message.message = $String(object.message);
                if (object.cluster != null)
                    if (typeof object.cluster !== "string" || object.cluster.length)
                        message.cluster = $String(object.cluster);
                if (object.nodeId != null)
                    if (typeof object.nodeId !== "string" || object.nodeId.length)
                        message.nodeId = $String(object.nodeId);
                return message;
            };

            RpcError.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.code = "";
                    object.message = "";
                    object.cluster = "";
                    object.nodeId = "";
                }
                if (message.code != null && $Object.hasOwnProperty.call(message, "code"))
                    object.code = message.code;
                if (message.message != null && $Object.hasOwnProperty.call(message, "message"))
                    object.message = message.message;
                if (message.cluster != null && $Object.hasOwnProperty.call(message, "cluster"))
                    object.cluster = message.cluster;
                if (message.nodeId != null && $Object.hasOwnProperty.call(message, "nodeId"))
                    object.nodeId = message.nodeId;
                return object;
            };

            RpcError.prototype.toJSON = function() {
                return RpcError.toObject(this, $protobuf.util.toJSONOptions);
            };

            return RpcError;
        })();

        v1.ReplicaStatus = (function() {

            const ReplicaStatus = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReplicaStatus.prototype.inSyncPartitions = $util.newBuffer([]);
            ReplicaStatus.prototype.routingDigest = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            ReplicaStatus.prototype.repairedAt = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicaStatus.prototype, "_repairedAt", {
                get: $util.oneOfGetter($oneOfFields = ["repairedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReplicaStatus.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions") && message.inSyncPartitions.length)
                    writer.uint32(10).bytes(message.inSyncPartitions);
                if (message.routingDigest != null && $Object.hasOwnProperty.call(message, "routingDigest") && (typeof message.routingDigest === "object" ? message.routingDigest.low || message.routingDigest.high : message.routingDigest !== 0))
                    writer.uint32(16).uint64(message.routingDigest);
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    writer.uint32(24).uint64(message.repairedAt);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReplicaStatus.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReplicaStatus();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.inSyncPartitions = value;
                            else
                                delete message.inSyncPartitions;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.routingDigest = value;
                            else
                                delete message.routingDigest;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            message.repairedAt = reader.uint64();
                            message._repairedAt = "repairedAt";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReplicaStatus.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReplicaStatus)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReplicaStatus: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReplicaStatus();
                if (object.inSyncPartitions != null)
                    if (object.inSyncPartitions.length)
                        if (typeof object.inSyncPartitions === "string")
                            $util.base64.decode(object.inSyncPartitions, message.inSyncPartitions = $util.newBuffer($util.base64.length(object.inSyncPartitions)), 0);
                        else if (object.inSyncPartitions.length >= 0)
                            message.inSyncPartitions = object.inSyncPartitions;
                if (object.routingDigest != null)
                    if (typeof object.routingDigest === "object" ? object.routingDigest.low || object.routingDigest.high : $Number(object.routingDigest) !== 0)
                        if ($util.Long)
                            message.routingDigest = $util.Long.fromValue(object.routingDigest, true);
                        else if (typeof object.routingDigest === "string")
                            message.routingDigest = $parseInt(object.routingDigest, 10);
                        else if (typeof object.routingDigest === "number")
                            message.routingDigest = object.routingDigest;
                        else if (typeof object.routingDigest === "object")
                            message.routingDigest = new $util.LongBits(object.routingDigest.low >>> 0, object.routingDigest.high >>> 0).toNumber(true);
                if (object.repairedAt != null)
                    if ($util.Long)
                        message.repairedAt = $util.Long.fromValue(object.repairedAt, true);
                    else if (typeof object.repairedAt === "string")
                        message.repairedAt = $parseInt(object.repairedAt, 10);
                    else if (typeof object.repairedAt === "number")
                        message.repairedAt = object.repairedAt;
                    else if (typeof object.repairedAt === "object")
                        message.repairedAt = new $util.LongBits(object.repairedAt.low >>> 0, object.repairedAt.high >>> 0).toNumber(true);
                return message;
            };

            ReplicaStatus.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.inSyncPartitions = "";
                    else {
                        object.inSyncPartitions = [];
                        if (options.bytes !== $Array)
                            object.inSyncPartitions = $util.newBuffer(object.inSyncPartitions);
                    }
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.routingDigest = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.routingDigest = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions"))
                    object.inSyncPartitions = options.bytes === $String ? $util.base64.encode(message.inSyncPartitions, 0, message.inSyncPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.inSyncPartitions) : message.inSyncPartitions;
                if (message.routingDigest != null && $Object.hasOwnProperty.call(message, "routingDigest"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.routingDigest = typeof message.routingDigest === "number" ? $BigInt(message.routingDigest) : $util.Long.fromBits(message.routingDigest.low >>> 0, message.routingDigest.high >>> 0, true).toBigInt();
                    else if (typeof message.routingDigest === "number")
                        object.routingDigest = options.longs === $String ? $String(message.routingDigest) : message.routingDigest;
                    else
                        object.routingDigest = options.longs === $String ? $util.Long.prototype.toString.call(message.routingDigest) : options.longs === $Number ? new $util.LongBits(message.routingDigest.low >>> 0, message.routingDigest.high >>> 0).toNumber(true) : message.routingDigest;
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.repairedAt = typeof message.repairedAt === "number" ? $BigInt(message.repairedAt) : $util.Long.fromBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.repairedAt === "number")
                        object.repairedAt = options.longs === $String ? $String(message.repairedAt) : message.repairedAt;
                    else
                        object.repairedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.repairedAt) : options.longs === $Number ? new $util.LongBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0).toNumber(true) : message.repairedAt;
                return object;
            };

            ReplicaStatus.prototype.toJSON = function() {
                return ReplicaStatus.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReplicaStatus;
        })();

        v1.RoutingTable = (function() {

            const RoutingTable = function (properties) {
                this.registrations = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            RoutingTable.prototype.registrations = $util.emptyArray;
            RoutingTable.prototype.replicationFactor = 0;
            RoutingTable.prototype.replicationFactorVersion = "";
            RoutingTable.prototype.horizon = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RoutingTable.prototype, "_horizon", {
                get: $util.oneOfGetter($oneOfFields = ["horizon"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            RoutingTable.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.registrations != null && message.registrations.length)
                    for (let i = 0; i < message.registrations.length; ++i)
                        $root.dnd.v1.Registration.encode(message.registrations[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.replicationFactor != null && $Object.hasOwnProperty.call(message, "replicationFactor") && message.replicationFactor !== 0)
                    writer.uint32(16).uint32(message.replicationFactor);
                if (message.replicationFactorVersion != null && $Object.hasOwnProperty.call(message, "replicationFactorVersion") && message.replicationFactorVersion !== "")
                    writer.uint32(26).string(message.replicationFactorVersion);
                if (message.horizon != null && $Object.hasOwnProperty.call(message, "horizon"))
                    $root.dnd.v1.PurgeHorizon.encode(message.horizon, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            RoutingTable.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.RoutingTable();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.registrations && message.registrations.length))
                                message.registrations = [];
                            message.registrations.push($root.dnd.v1.Registration.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.replicationFactor = value;
                            else
                                delete message.replicationFactor;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.replicationFactorVersion = value;
                            else
                                delete message.replicationFactorVersion;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.horizon = $root.dnd.v1.PurgeHorizon.decode(reader, reader.size(), $undefined, _depth + 1, message.horizon);
                            message._horizon = "horizon";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            RoutingTable.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.RoutingTable)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.RoutingTable: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.RoutingTable();
                if (object.registrations) {
                    if (!$Array.isArray(object.registrations))
                        throw $TypeError(".dnd.v1.RoutingTable.registrations: array expected");
                    message.registrations = $Array(object.registrations.length);
                    for (let i = 0; i < object.registrations.length; ++i) {
                        if (!$util.isObject(object.registrations[i]))
                            throw $TypeError(".dnd.v1.RoutingTable.registrations: object expected");
                        message.registrations[i] = $root.dnd.v1.Registration.fromObject(object.registrations[i], _depth + 1);
                    }
                }
                if (object.replicationFactor != null)
                    if ($Number(object.replicationFactor) !== 0)
                        message.replicationFactor = object.replicationFactor >>> 0;
                if (object.replicationFactorVersion != null)
                    if (typeof object.replicationFactorVersion !== "string" || object.replicationFactorVersion.length)
                        message.replicationFactorVersion = $String(object.replicationFactorVersion);
                if (object.horizon != null) {
                    if (!$util.isObject(object.horizon))
                        throw $TypeError(".dnd.v1.RoutingTable.horizon: object expected");
                    message.horizon = $root.dnd.v1.PurgeHorizon.fromObject(object.horizon, _depth + 1);
                }
                return message;
            };

            RoutingTable.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.registrations = [];
                if (options.defaults) {
                    object.replicationFactor = 0;
                    object.replicationFactorVersion = "";
                }
                if (message.registrations && message.registrations.length) {
                    object.registrations = $Array(message.registrations.length);
                    for (let j = 0; j < message.registrations.length; ++j)
                        object.registrations[j] = $root.dnd.v1.Registration.toObject(message.registrations[j], options, _depth + 1);
                }
                if (message.replicationFactor != null && $Object.hasOwnProperty.call(message, "replicationFactor"))
                    object.replicationFactor = message.replicationFactor;
                if (message.replicationFactorVersion != null && $Object.hasOwnProperty.call(message, "replicationFactorVersion"))
                    object.replicationFactorVersion = message.replicationFactorVersion;
                if (message.horizon != null && $Object.hasOwnProperty.call(message, "horizon"))
                    object.horizon = $root.dnd.v1.PurgeHorizon.toObject(message.horizon, options, _depth + 1);
                return object;
            };

            RoutingTable.prototype.toJSON = function() {
                return RoutingTable.toObject(this, $protobuf.util.toJSONOptions);
            };

            return RoutingTable;
        })();

        v1.PurgeHorizon = (function() {

            const PurgeHorizon = function (properties) {
                this.holds = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PurgeHorizon.prototype.timeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            PurgeHorizon.prototype.holds = $util.emptyArray;
            PurgeHorizon.prototype.generation = 0;

            PurgeHorizon.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs") && (typeof message.timeMs === "object" ? message.timeMs.low || message.timeMs.high : message.timeMs !== 0))
                    writer.uint32(8).uint64(message.timeMs);
                if (message.holds != null && message.holds.length)
                    for (let i = 0; i < message.holds.length; ++i)
                        $root.dnd.v1.HorizonHold.encode(message.holds[i], writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.generation != null && $Object.hasOwnProperty.call(message, "generation") && message.generation !== 0)
                    writer.uint32(24).uint32(message.generation);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PurgeHorizon.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PurgeHorizon();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.timeMs = value;
                            else
                                delete message.timeMs;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if (!(message.holds && message.holds.length))
                                message.holds = [];
                            message.holds.push($root.dnd.v1.HorizonHold.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.generation = value;
                            else
                                delete message.generation;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PurgeHorizon.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PurgeHorizon)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PurgeHorizon: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PurgeHorizon();
                if (object.timeMs != null)
                    if (typeof object.timeMs === "object" ? object.timeMs.low || object.timeMs.high : $Number(object.timeMs) !== 0)
                        if ($util.Long)
                            message.timeMs = $util.Long.fromValue(object.timeMs, true);
                        else if (typeof object.timeMs === "string")
                            message.timeMs = $parseInt(object.timeMs, 10);
                        else if (typeof object.timeMs === "number")
                            message.timeMs = object.timeMs;
                        else if (typeof object.timeMs === "object")
                            message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                if (object.holds) {
                    if (!$Array.isArray(object.holds))
                        throw $TypeError(".dnd.v1.PurgeHorizon.holds: array expected");
                    message.holds = $Array(object.holds.length);
                    for (let i = 0; i < object.holds.length; ++i) {
                        if (!$util.isObject(object.holds[i]))
                            throw $TypeError(".dnd.v1.PurgeHorizon.holds: object expected");
                        message.holds[i] = $root.dnd.v1.HorizonHold.fromObject(object.holds[i], _depth + 1);
                    }
                }
                if (object.generation != null)
                    if ($Number(object.generation) !== 0)
                        message.generation = object.generation >>> 0;
                return message;
            };

            PurgeHorizon.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.holds = [];
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.timeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.timeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.generation = 0;
                }
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                if (message.holds && message.holds.length) {
                    object.holds = $Array(message.holds.length);
                    for (let j = 0; j < message.holds.length; ++j)
                        object.holds[j] = $root.dnd.v1.HorizonHold.toObject(message.holds[j], options, _depth + 1);
                }
                if (message.generation != null && $Object.hasOwnProperty.call(message, "generation"))
                    object.generation = message.generation;
                return object;
            };

            PurgeHorizon.prototype.toJSON = function() {
                return PurgeHorizon.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PurgeHorizon;
        })();

        v1.HorizonHold = (function() {

            const HorizonHold = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            HorizonHold.prototype.memberId = "";
            HorizonHold.prototype.name = "";
            HorizonHold.prototype.sinceMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            HorizonHold.prototype.isReleased = false;

            HorizonHold.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId") && message.memberId !== "")
                    writer.uint32(10).string(message.memberId);
                if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
                    writer.uint32(18).string(message.name);
                if (message.sinceMs != null && $Object.hasOwnProperty.call(message, "sinceMs") && (typeof message.sinceMs === "object" ? message.sinceMs.low || message.sinceMs.high : message.sinceMs !== 0))
                    writer.uint32(24).uint64(message.sinceMs);
                if (message.isReleased != null && $Object.hasOwnProperty.call(message, "isReleased") && message.isReleased !== false)
                    writer.uint32(32).bool(message.isReleased);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            HorizonHold.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.HorizonHold();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.memberId = value;
                            else
                                delete message.memberId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.name = value;
                            else
                                delete message.name;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.sinceMs = value;
                            else
                                delete message.sinceMs;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isReleased = value;
                            else
                                delete message.isReleased;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            HorizonHold.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.HorizonHold)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.HorizonHold: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.HorizonHold();
                if (object.memberId != null)
                    if (typeof object.memberId !== "string" || object.memberId.length)
                        message.memberId = $String(object.memberId);
                if (object.name != null)
                    if (typeof object.name !== "string" || object.name.length)
                        message.name = $String(object.name);
                if (object.sinceMs != null)
                    if (typeof object.sinceMs === "object" ? object.sinceMs.low || object.sinceMs.high : $Number(object.sinceMs) !== 0)
                        if ($util.Long)
                            message.sinceMs = $util.Long.fromValue(object.sinceMs, true);
                        else if (typeof object.sinceMs === "string")
                            message.sinceMs = $parseInt(object.sinceMs, 10);
                        else if (typeof object.sinceMs === "number")
                            message.sinceMs = object.sinceMs;
                        else if (typeof object.sinceMs === "object")
                            message.sinceMs = new $util.LongBits(object.sinceMs.low >>> 0, object.sinceMs.high >>> 0).toNumber(true);
                if (object.isReleased != null)
                    if (object.isReleased)
                        message.isReleased = $Boolean(object.isReleased);
                return message;
            };

            HorizonHold.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.memberId = "";
                    object.name = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.sinceMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.sinceMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.isReleased = false;
                }
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId"))
                    object.memberId = message.memberId;
                if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
                    object.name = message.name;
                if (message.sinceMs != null && $Object.hasOwnProperty.call(message, "sinceMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.sinceMs = typeof message.sinceMs === "number" ? $BigInt(message.sinceMs) : $util.Long.fromBits(message.sinceMs.low >>> 0, message.sinceMs.high >>> 0, true).toBigInt();
                    else if (typeof message.sinceMs === "number")
                        object.sinceMs = options.longs === $String ? $String(message.sinceMs) : message.sinceMs;
                    else
                        object.sinceMs = options.longs === $String ? $util.Long.prototype.toString.call(message.sinceMs) : options.longs === $Number ? new $util.LongBits(message.sinceMs.low >>> 0, message.sinceMs.high >>> 0).toNumber(true) : message.sinceMs;
                if (message.isReleased != null && $Object.hasOwnProperty.call(message, "isReleased"))
                    object.isReleased = message.isReleased;
                return object;
            };

            HorizonHold.prototype.toJSON = function() {
                return HorizonHold.toObject(this, $protobuf.util.toJSONOptions);
            };

            return HorizonHold;
        })();

        v1.Registration = (function() {

            const Registration = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Registration.prototype.memberId = "";
            Registration.prototype.revision = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            Registration.prototype.partitions = $util.newBuffer([]);

            Registration.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId") && message.memberId !== "")
                    writer.uint32(10).string(message.memberId);
                if (message.revision != null && $Object.hasOwnProperty.call(message, "revision") && (typeof message.revision === "object" ? message.revision.low || message.revision.high : message.revision !== 0))
                    writer.uint32(16).uint64(message.revision);
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions") && message.partitions.length)
                    writer.uint32(26).bytes(message.partitions);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Registration.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Registration();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.memberId = value;
                            else
                                delete message.memberId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.revision = value;
                            else
                                delete message.revision;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.partitions = value;
                            else
                                delete message.partitions;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Registration.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Registration)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Registration: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Registration();
                if (object.memberId != null)
                    if (typeof object.memberId !== "string" || object.memberId.length)
                        message.memberId = $String(object.memberId);
                if (object.revision != null)
                    if (typeof object.revision === "object" ? object.revision.low || object.revision.high : $Number(object.revision) !== 0)
                        if ($util.Long)
                            message.revision = $util.Long.fromValue(object.revision, true);
                        else if (typeof object.revision === "string")
                            message.revision = $parseInt(object.revision, 10);
                        else if (typeof object.revision === "number")
                            message.revision = object.revision;
                        else if (typeof object.revision === "object")
                            message.revision = new $util.LongBits(object.revision.low >>> 0, object.revision.high >>> 0).toNumber(true);
                if (object.partitions != null)
                    if (object.partitions.length)
                        if (typeof object.partitions === "string")
                            $util.base64.decode(object.partitions, message.partitions = $util.newBuffer($util.base64.length(object.partitions)), 0);
                        else if (object.partitions.length >= 0)
                            message.partitions = object.partitions;
                return message;
            };

            Registration.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.memberId = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.revision = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.revision = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if (options.bytes === $String)
                        object.partitions = "";
                    else {
                        object.partitions = [];
                        if (options.bytes !== $Array)
                            object.partitions = $util.newBuffer(object.partitions);
                    }
                }
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId"))
                    object.memberId = message.memberId;
                if (message.revision != null && $Object.hasOwnProperty.call(message, "revision"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.revision = typeof message.revision === "number" ? $BigInt(message.revision) : $util.Long.fromBits(message.revision.low >>> 0, message.revision.high >>> 0, true).toBigInt();
                    else if (typeof message.revision === "number")
                        object.revision = options.longs === $String ? $String(message.revision) : message.revision;
                    else
                        object.revision = options.longs === $String ? $util.Long.prototype.toString.call(message.revision) : options.longs === $Number ? new $util.LongBits(message.revision.low >>> 0, message.revision.high >>> 0).toNumber(true) : message.revision;
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions"))
                    object.partitions = options.bytes === $String ? $util.base64.encode(message.partitions, 0, message.partitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.partitions) : message.partitions;
                return object;
            };

            Registration.prototype.toJSON = function() {
                return Registration.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Registration;
        })();

        v1.SyncRoutingTableRequest = (function() {

            const SyncRoutingTableRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            SyncRoutingTableRequest.prototype.table = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(SyncRoutingTableRequest.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            SyncRoutingTableRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            SyncRoutingTableRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.SyncRoutingTableRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            SyncRoutingTableRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.SyncRoutingTableRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.SyncRoutingTableRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.SyncRoutingTableRequest();
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.SyncRoutingTableRequest.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                return message;
            };

            SyncRoutingTableRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                return object;
            };

            SyncRoutingTableRequest.prototype.toJSON = function() {
                return SyncRoutingTableRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return SyncRoutingTableRequest;
        })();

        v1.SyncRoutingTableResponse = (function() {

            const SyncRoutingTableResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            SyncRoutingTableResponse.prototype.table = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(SyncRoutingTableResponse.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            SyncRoutingTableResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            SyncRoutingTableResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.SyncRoutingTableResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            SyncRoutingTableResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.SyncRoutingTableResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.SyncRoutingTableResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.SyncRoutingTableResponse();
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.SyncRoutingTableResponse.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                return message;
            };

            SyncRoutingTableResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                return object;
            };

            SyncRoutingTableResponse.prototype.toJSON = function() {
                return SyncRoutingTableResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return SyncRoutingTableResponse;
        })();

        v1.ReplicateRequest = (function() {

            const ReplicateRequest = function (properties) {
                this.deadlines = [];
                this.demotedEntries = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReplicateRequest.prototype.update = null;
            ReplicateRequest.prototype.routingDigest = null;
            ReplicateRequest.prototype.priority = null;
            ReplicateRequest.prototype.repairedAt = null;
            ReplicateRequest.prototype.deadlines = $util.emptyArray;
            ReplicateRequest.prototype.demotedEntries = $util.emptyArray;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateRequest.prototype, "_update", {
                get: $util.oneOfGetter($oneOfFields = ["update"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateRequest.prototype, "_routingDigest", {
                get: $util.oneOfGetter($oneOfFields = ["routingDigest"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateRequest.prototype, "_repairedAt", {
                get: $util.oneOfGetter($oneOfFields = ["repairedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReplicateRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.update != null && $Object.hasOwnProperty.call(message, "update"))
                    $root.dnd.v1.Update.encode(message.update, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.routingDigest != null && $Object.hasOwnProperty.call(message, "routingDigest"))
                    writer.uint32(16).uint64(message.routingDigest);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(34).string(message.priority);
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    writer.uint32(40).uint64(message.repairedAt);
                if (message.deadlines != null && message.deadlines.length)
                    writer.uint32(50).uint64s(message.deadlines);
                if (message.demotedEntries != null && message.demotedEntries.length)
                    writer.uint32(58).uint32s(message.demotedEntries);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReplicateRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReplicateRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.update = $root.dnd.v1.Update.decode(reader, reader.size(), $undefined, _depth + 1, message.update);
                            message._update = "update";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            message.routingDigest = reader.uint64();
                            message._routingDigest = "routingDigest";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.repairedAt = reader.uint64();
                            message._repairedAt = "repairedAt";
                            continue;
                        }
                    case 6: {
                            if (wireType === 2) {
                                if (!(message.deadlines && message.deadlines.length))
                                    message.deadlines = [];
                                reader.uint64s(message.deadlines);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.deadlines && message.deadlines.length))
                                message.deadlines = [];
                            message.deadlines.push(reader.uint64());
                            continue;
                        }
                    case 7: {
                            if (wireType === 2) {
                                if (!(message.demotedEntries && message.demotedEntries.length))
                                    message.demotedEntries = [];
                                reader.uint32s(message.demotedEntries);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.demotedEntries && message.demotedEntries.length))
                                message.demotedEntries = [];
                            message.demotedEntries.push(reader.uint32());
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReplicateRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReplicateRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReplicateRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReplicateRequest();
                if (object.update != null) {
                    if (!$util.isObject(object.update))
                        throw $TypeError(".dnd.v1.ReplicateRequest.update: object expected");
                    message.update = $root.dnd.v1.Update.fromObject(object.update, _depth + 1);
                }
                if (object.routingDigest != null)
                    if ($util.Long)
                        message.routingDigest = $util.Long.fromValue(object.routingDigest, true);
                    else if (typeof object.routingDigest === "string")
                        message.routingDigest = $parseInt(object.routingDigest, 10);
                    else if (typeof object.routingDigest === "number")
                        message.routingDigest = object.routingDigest;
                    else if (typeof object.routingDigest === "object")
                        message.routingDigest = new $util.LongBits(object.routingDigest.low >>> 0, object.routingDigest.high >>> 0).toNumber(true);
                if (object.priority != null)
                    message.priority = $String(object.priority);
                if (object.repairedAt != null)
                    if ($util.Long)
                        message.repairedAt = $util.Long.fromValue(object.repairedAt, true);
                    else if (typeof object.repairedAt === "string")
                        message.repairedAt = $parseInt(object.repairedAt, 10);
                    else if (typeof object.repairedAt === "number")
                        message.repairedAt = object.repairedAt;
                    else if (typeof object.repairedAt === "object")
                        message.repairedAt = new $util.LongBits(object.repairedAt.low >>> 0, object.repairedAt.high >>> 0).toNumber(true);
                if (object.deadlines) {
                    if (!$Array.isArray(object.deadlines))
                        throw $TypeError(".dnd.v1.ReplicateRequest.deadlines: array expected");
                    message.deadlines = $Array(object.deadlines.length);
                    for (let i = 0; i < object.deadlines.length; ++i)
                        if ($util.Long)
                            message.deadlines[i] = $util.Long.fromValue(object.deadlines[i], true);
                        else if (typeof object.deadlines[i] === "string")
                            message.deadlines[i] = $parseInt(object.deadlines[i], 10);
                        else if (typeof object.deadlines[i] === "number")
                            message.deadlines[i] = object.deadlines[i];
                        else if (typeof object.deadlines[i] === "object")
                            message.deadlines[i] = new $util.LongBits(object.deadlines[i].low >>> 0, object.deadlines[i].high >>> 0).toNumber(true);
                }
                if (object.demotedEntries) {
                    if (!$Array.isArray(object.demotedEntries))
                        throw $TypeError(".dnd.v1.ReplicateRequest.demotedEntries: array expected");
                    message.demotedEntries = $Array(object.demotedEntries.length);
                    for (let i = 0; i < object.demotedEntries.length; ++i)
                        message.demotedEntries[i] = object.demotedEntries[i] >>> 0;
                }
                return message;
            };

            ReplicateRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.deadlines = [];
                    object.demotedEntries = [];
                }
                if (message.update != null && $Object.hasOwnProperty.call(message, "update"))
                    object.update = $root.dnd.v1.Update.toObject(message.update, options, _depth + 1);
                if (message.routingDigest != null && $Object.hasOwnProperty.call(message, "routingDigest"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.routingDigest = typeof message.routingDigest === "number" ? $BigInt(message.routingDigest) : $util.Long.fromBits(message.routingDigest.low >>> 0, message.routingDigest.high >>> 0, true).toBigInt();
                    else if (typeof message.routingDigest === "number")
                        object.routingDigest = options.longs === $String ? $String(message.routingDigest) : message.routingDigest;
                    else
                        object.routingDigest = options.longs === $String ? $util.Long.prototype.toString.call(message.routingDigest) : options.longs === $Number ? new $util.LongBits(message.routingDigest.low >>> 0, message.routingDigest.high >>> 0).toNumber(true) : message.routingDigest;
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.repairedAt = typeof message.repairedAt === "number" ? $BigInt(message.repairedAt) : $util.Long.fromBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.repairedAt === "number")
                        object.repairedAt = options.longs === $String ? $String(message.repairedAt) : message.repairedAt;
                    else
                        object.repairedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.repairedAt) : options.longs === $Number ? new $util.LongBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0).toNumber(true) : message.repairedAt;
                if (message.deadlines && message.deadlines.length) {
                    object.deadlines = $Array(message.deadlines.length);
                    for (let j = 0; j < message.deadlines.length; ++j)
                        if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                            object.deadlines[j] = typeof message.deadlines[j] === "number" ? $BigInt(message.deadlines[j]) : $util.Long.fromBits(message.deadlines[j].low >>> 0, message.deadlines[j].high >>> 0, true).toBigInt();
                        else if (typeof message.deadlines[j] === "number")
                            object.deadlines[j] = options.longs === $String ? $String(message.deadlines[j]) : message.deadlines[j];
                        else
                            object.deadlines[j] = options.longs === $String ? $util.Long.prototype.toString.call(message.deadlines[j]) : options.longs === $Number ? new $util.LongBits(message.deadlines[j].low >>> 0, message.deadlines[j].high >>> 0).toNumber(true) : message.deadlines[j];
                }
                if (message.demotedEntries && message.demotedEntries.length) {
                    object.demotedEntries = $Array(message.demotedEntries.length);
                    for (let j = 0; j < message.demotedEntries.length; ++j)
                        object.demotedEntries[j] = message.demotedEntries[j];
                }
                return object;
            };

            ReplicateRequest.prototype.toJSON = function() {
                return ReplicateRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReplicateRequest;
        })();

        v1.ReplicateResponse = (function() {

            const ReplicateResponse = function (properties) {
                this.drainingPartitions = [];
                this.refusedEntries = [];
                this.unreadableEntries = [];
                this.pending = [];
                this.lateEntries = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReplicateResponse.prototype.status = null;
            ReplicateResponse.prototype.drainingPartitions = $util.emptyArray;
            ReplicateResponse.prototype.refusedEntries = $util.emptyArray;
            ReplicateResponse.prototype.backgroundShare = 0;
            ReplicateResponse.prototype.unreadableEntries = $util.emptyArray;
            ReplicateResponse.prototype.pending = $util.emptyArray;
            ReplicateResponse.prototype.lateEntries = $util.emptyArray;
            ReplicateResponse.prototype.timeMs = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReplicateResponse.prototype, "_timeMs", {
                get: $util.oneOfGetter($oneOfFields = ["timeMs"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReplicateResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.drainingPartitions != null && message.drainingPartitions.length)
                    writer.uint32(18).uint32s(message.drainingPartitions);
                if (message.refusedEntries != null && message.refusedEntries.length)
                    writer.uint32(26).uint32s(message.refusedEntries);
                if (message.backgroundShare != null && $Object.hasOwnProperty.call(message, "backgroundShare") && !$Object.is(message.backgroundShare, 0))
                    writer.uint32(33).double(message.backgroundShare);
                if (message.unreadableEntries != null && message.unreadableEntries.length)
                    writer.uint32(42).uint32s(message.unreadableEntries);
                if (message.pending != null && message.pending.length)
                    for (let i = 0; i < message.pending.length; ++i)
                        $root.dnd.v1.KeyLock.encode(message.pending[i], writer.uint32(50).fork(), _depth + 1).ldelim();
                if (message.lateEntries != null && message.lateEntries.length)
                    writer.uint32(58).uint32s(message.lateEntries);
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    writer.uint32(64).uint64(message.timeMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReplicateResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReplicateResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 2: {
                            if (wireType === 2) {
                                if (!(message.drainingPartitions && message.drainingPartitions.length))
                                    message.drainingPartitions = [];
                                reader.uint32s(message.drainingPartitions);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.drainingPartitions && message.drainingPartitions.length))
                                message.drainingPartitions = [];
                            message.drainingPartitions.push(reader.uint32());
                            continue;
                        }
                    case 3: {
                            if (wireType === 2) {
                                if (!(message.refusedEntries && message.refusedEntries.length))
                                    message.refusedEntries = [];
                                reader.uint32s(message.refusedEntries);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.refusedEntries && message.refusedEntries.length))
                                message.refusedEntries = [];
                            message.refusedEntries.push(reader.uint32());
                            continue;
                        }
                    case 4: {
                            if (wireType !== 1)
                                break;
                            if (!$Object.is(value = reader.double(), 0))
                                message.backgroundShare = value;
                            else
                                delete message.backgroundShare;
                            continue;
                        }
                    case 5: {
                            if (wireType === 2) {
                                if (!(message.unreadableEntries && message.unreadableEntries.length))
                                    message.unreadableEntries = [];
                                reader.uint32s(message.unreadableEntries);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.unreadableEntries && message.unreadableEntries.length))
                                message.unreadableEntries = [];
                            message.unreadableEntries.push(reader.uint32());
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if (!(message.pending && message.pending.length))
                                message.pending = [];
                            message.pending.push($root.dnd.v1.KeyLock.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 7: {
                            if (wireType === 2) {
                                if (!(message.lateEntries && message.lateEntries.length))
                                    message.lateEntries = [];
                                reader.uint32s(message.lateEntries);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.lateEntries && message.lateEntries.length))
                                message.lateEntries = [];
                            message.lateEntries.push(reader.uint32());
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            message.timeMs = reader.uint64();
                            message._timeMs = "timeMs";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReplicateResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReplicateResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReplicateResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReplicateResponse();
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ReplicateResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.drainingPartitions) {
                    if (!$Array.isArray(object.drainingPartitions))
                        throw $TypeError(".dnd.v1.ReplicateResponse.drainingPartitions: array expected");
                    message.drainingPartitions = $Array(object.drainingPartitions.length);
                    for (let i = 0; i < object.drainingPartitions.length; ++i)
                        message.drainingPartitions[i] = object.drainingPartitions[i] >>> 0;
                }
                if (object.refusedEntries) {
                    if (!$Array.isArray(object.refusedEntries))
                        throw $TypeError(".dnd.v1.ReplicateResponse.refusedEntries: array expected");
                    message.refusedEntries = $Array(object.refusedEntries.length);
                    for (let i = 0; i < object.refusedEntries.length; ++i)
                        message.refusedEntries[i] = object.refusedEntries[i] >>> 0;
                }
                if (object.backgroundShare != null)
                    if (!$Object.is($Number(object.backgroundShare), 0))
                        message.backgroundShare = $Number(object.backgroundShare);
                if (object.unreadableEntries) {
                    if (!$Array.isArray(object.unreadableEntries))
                        throw $TypeError(".dnd.v1.ReplicateResponse.unreadableEntries: array expected");
                    message.unreadableEntries = $Array(object.unreadableEntries.length);
                    for (let i = 0; i < object.unreadableEntries.length; ++i)
                        message.unreadableEntries[i] = object.unreadableEntries[i] >>> 0;
                }
                if (object.pending) {
                    if (!$Array.isArray(object.pending))
                        throw $TypeError(".dnd.v1.ReplicateResponse.pending: array expected");
                    message.pending = $Array(object.pending.length);
                    for (let i = 0; i < object.pending.length; ++i) {
                        if (!$util.isObject(object.pending[i]))
                            throw $TypeError(".dnd.v1.ReplicateResponse.pending: object expected");
                        message.pending[i] = $root.dnd.v1.KeyLock.fromObject(object.pending[i], _depth + 1);
                    }
                }
                if (object.lateEntries) {
                    if (!$Array.isArray(object.lateEntries))
                        throw $TypeError(".dnd.v1.ReplicateResponse.lateEntries: array expected");
                    message.lateEntries = $Array(object.lateEntries.length);
                    for (let i = 0; i < object.lateEntries.length; ++i)
                        message.lateEntries[i] = object.lateEntries[i] >>> 0;
                }
                if (object.timeMs != null)
                    if ($util.Long)
                        message.timeMs = $util.Long.fromValue(object.timeMs, true);
                    else if (typeof object.timeMs === "string")
                        message.timeMs = $parseInt(object.timeMs, 10);
                    else if (typeof object.timeMs === "number")
                        message.timeMs = object.timeMs;
                    else if (typeof object.timeMs === "object")
                        message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                return message;
            };

            ReplicateResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.drainingPartitions = [];
                    object.refusedEntries = [];
                    object.unreadableEntries = [];
                    object.pending = [];
                    object.lateEntries = [];
                }
                if (options.defaults)
                    object.backgroundShare = 0;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.drainingPartitions && message.drainingPartitions.length) {
                    object.drainingPartitions = $Array(message.drainingPartitions.length);
                    for (let j = 0; j < message.drainingPartitions.length; ++j)
                        object.drainingPartitions[j] = message.drainingPartitions[j];
                }
                if (message.refusedEntries && message.refusedEntries.length) {
                    object.refusedEntries = $Array(message.refusedEntries.length);
                    for (let j = 0; j < message.refusedEntries.length; ++j)
                        object.refusedEntries[j] = message.refusedEntries[j];
                }
                if (message.backgroundShare != null && $Object.hasOwnProperty.call(message, "backgroundShare"))
                    object.backgroundShare = options.json && !$isFinite(message.backgroundShare) ? $String(message.backgroundShare) : message.backgroundShare;
                if (message.unreadableEntries && message.unreadableEntries.length) {
                    object.unreadableEntries = $Array(message.unreadableEntries.length);
                    for (let j = 0; j < message.unreadableEntries.length; ++j)
                        object.unreadableEntries[j] = message.unreadableEntries[j];
                }
                if (message.pending && message.pending.length) {
                    object.pending = $Array(message.pending.length);
                    for (let j = 0; j < message.pending.length; ++j)
                        object.pending[j] = $root.dnd.v1.KeyLock.toObject(message.pending[j], options, _depth + 1);
                }
                if (message.lateEntries && message.lateEntries.length) {
                    object.lateEntries = $Array(message.lateEntries.length);
                    for (let j = 0; j < message.lateEntries.length; ++j)
                        object.lateEntries[j] = message.lateEntries[j];
                }
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                return object;
            };

            ReplicateResponse.prototype.toJSON = function() {
                return ReplicateResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReplicateResponse;
        })();

        v1.RepairRequest = (function() {

            const RepairRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            RepairRequest.prototype.update = null;
            RepairRequest.prototype.priority = null;
            RepairRequest.prototype.repairedAt = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RepairRequest.prototype, "_update", {
                get: $util.oneOfGetter($oneOfFields = ["update"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RepairRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RepairRequest.prototype, "_repairedAt", {
                get: $util.oneOfGetter($oneOfFields = ["repairedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            RepairRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.update != null && $Object.hasOwnProperty.call(message, "update"))
                    $root.dnd.v1.Update.encode(message.update, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(26).string(message.priority);
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    writer.uint32(32).uint64(message.repairedAt);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            RepairRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.RepairRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.update = $root.dnd.v1.Update.decode(reader, reader.size(), $undefined, _depth + 1, message.update);
                            message._update = "update";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            message.repairedAt = reader.uint64();
                            message._repairedAt = "repairedAt";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            RepairRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.RepairRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.RepairRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.RepairRequest();
                if (object.update != null) {
                    if (!$util.isObject(object.update))
                        throw $TypeError(".dnd.v1.RepairRequest.update: object expected");
                    message.update = $root.dnd.v1.Update.fromObject(object.update, _depth + 1);
                }
                if (object.priority != null)
                    message.priority = $String(object.priority);
                if (object.repairedAt != null)
                    if ($util.Long)
                        message.repairedAt = $util.Long.fromValue(object.repairedAt, true);
                    else if (typeof object.repairedAt === "string")
                        message.repairedAt = $parseInt(object.repairedAt, 10);
                    else if (typeof object.repairedAt === "number")
                        message.repairedAt = object.repairedAt;
                    else if (typeof object.repairedAt === "object")
                        message.repairedAt = new $util.LongBits(object.repairedAt.low >>> 0, object.repairedAt.high >>> 0).toNumber(true);
                return message;
            };

            RepairRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (message.update != null && $Object.hasOwnProperty.call(message, "update"))
                    object.update = $root.dnd.v1.Update.toObject(message.update, options, _depth + 1);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.repairedAt = typeof message.repairedAt === "number" ? $BigInt(message.repairedAt) : $util.Long.fromBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.repairedAt === "number")
                        object.repairedAt = options.longs === $String ? $String(message.repairedAt) : message.repairedAt;
                    else
                        object.repairedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.repairedAt) : options.longs === $Number ? new $util.LongBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0).toNumber(true) : message.repairedAt;
                return object;
            };

            RepairRequest.prototype.toJSON = function() {
                return RepairRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return RepairRequest;
        })();

        v1.RepairResponse = (function() {

            const RepairResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            RepairResponse.prototype.status = null;
            RepairResponse.prototype.storedCount = 0;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RepairResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            RepairResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.storedCount != null && $Object.hasOwnProperty.call(message, "storedCount") && message.storedCount !== 0)
                    writer.uint32(16).uint32(message.storedCount);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            RepairResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.RepairResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.storedCount = value;
                            else
                                delete message.storedCount;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            RepairResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.RepairResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.RepairResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.RepairResponse();
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.RepairResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.storedCount != null)
                    if ($Number(object.storedCount) !== 0)
                        message.storedCount = object.storedCount >>> 0;
                return message;
            };

            RepairResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.storedCount = 0;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.storedCount != null && $Object.hasOwnProperty.call(message, "storedCount"))
                    object.storedCount = message.storedCount;
                return object;
            };

            RepairResponse.prototype.toJSON = function() {
                return RepairResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return RepairResponse;
        })();

        v1.OfferRequest = (function() {

            const OfferRequest = function (properties) {
                this.versions = [];
                this.renewedKeys = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            OfferRequest.prototype.versions = $util.emptyArray;
            OfferRequest.prototype.renewedKeys = $util.emptyArray;

            OfferRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.versions != null && message.versions.length)
                    for (let i = 0; i < message.versions.length; ++i)
                        $root.dnd.v1.KeyVersion.encode(message.versions[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.renewedKeys != null && message.renewedKeys.length)
                    for (let i = 0; i < message.renewedKeys.length; ++i)
                        writer.uint32(18).string(message.renewedKeys[i]);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            OfferRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.OfferRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.versions && message.versions.length))
                                message.versions = [];
                            message.versions.push($root.dnd.v1.KeyVersion.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if (!(message.renewedKeys && message.renewedKeys.length))
                                message.renewedKeys = [];
                            message.renewedKeys.push(reader.stringVerify());
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            OfferRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.OfferRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.OfferRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.OfferRequest();
                if (object.versions) {
                    if (!$Array.isArray(object.versions))
                        throw $TypeError(".dnd.v1.OfferRequest.versions: array expected");
                    message.versions = $Array(object.versions.length);
                    for (let i = 0; i < object.versions.length; ++i) {
                        if (!$util.isObject(object.versions[i]))
                            throw $TypeError(".dnd.v1.OfferRequest.versions: object expected");
                        message.versions[i] = $root.dnd.v1.KeyVersion.fromObject(object.versions[i], _depth + 1);
                    }
                }
                if (object.renewedKeys) {
                    if (!$Array.isArray(object.renewedKeys))
                        throw $TypeError(".dnd.v1.OfferRequest.renewedKeys: array expected");
                    message.renewedKeys = $Array(object.renewedKeys.length);
                    for (let i = 0; i < object.renewedKeys.length; ++i)
                        message.renewedKeys[i] = $String(object.renewedKeys[i]);
                }
                return message;
            };

            OfferRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.versions = [];
                    object.renewedKeys = [];
                }
                if (message.versions && message.versions.length) {
                    object.versions = $Array(message.versions.length);
                    for (let j = 0; j < message.versions.length; ++j)
                        object.versions[j] = $root.dnd.v1.KeyVersion.toObject(message.versions[j], options, _depth + 1);
                }
                if (message.renewedKeys && message.renewedKeys.length) {
                    object.renewedKeys = $Array(message.renewedKeys.length);
                    for (let j = 0; j < message.renewedKeys.length; ++j)
                        object.renewedKeys[j] = message.renewedKeys[j];
                }
                return object;
            };

            OfferRequest.prototype.toJSON = function() {
                return OfferRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return OfferRequest;
        })();

        v1.OfferResponse = (function() {

            const OfferResponse = function (properties) {
                this.stored = [];
                this.wanted = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            OfferResponse.prototype.stored = $util.emptyArray;
            OfferResponse.prototype.wanted = $util.emptyArray;
            OfferResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(OfferResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            OfferResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.stored != null && message.stored.length)
                    writer.uint32(10).uint32s(message.stored);
                if (message.wanted != null && message.wanted.length)
                    writer.uint32(18).uint32s(message.wanted);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            OfferResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.OfferResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType === 2) {
                                if (!(message.stored && message.stored.length))
                                    message.stored = [];
                                reader.uint32s(message.stored);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.stored && message.stored.length))
                                message.stored = [];
                            message.stored.push(reader.uint32());
                            continue;
                        }
                    case 2: {
                            if (wireType === 2) {
                                if (!(message.wanted && message.wanted.length))
                                    message.wanted = [];
                                reader.uint32s(message.wanted);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.wanted && message.wanted.length))
                                message.wanted = [];
                            message.wanted.push(reader.uint32());
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            OfferResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.OfferResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.OfferResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.OfferResponse();
                if (object.stored) {
                    if (!$Array.isArray(object.stored))
                        throw $TypeError(".dnd.v1.OfferResponse.stored: array expected");
                    message.stored = $Array(object.stored.length);
                    for (let i = 0; i < object.stored.length; ++i)
                        message.stored[i] = object.stored[i] >>> 0;
                }
                if (object.wanted) {
                    if (!$Array.isArray(object.wanted))
                        throw $TypeError(".dnd.v1.OfferResponse.wanted: array expected");
                    message.wanted = $Array(object.wanted.length);
                    for (let i = 0; i < object.wanted.length; ++i)
                        message.wanted[i] = object.wanted[i] >>> 0;
                }
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.OfferResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            OfferResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.stored = [];
                    object.wanted = [];
                }
                if (message.stored && message.stored.length) {
                    object.stored = $Array(message.stored.length);
                    for (let j = 0; j < message.stored.length; ++j)
                        object.stored[j] = message.stored[j];
                }
                if (message.wanted && message.wanted.length) {
                    object.wanted = $Array(message.wanted.length);
                    for (let j = 0; j < message.wanted.length; ++j)
                        object.wanted[j] = message.wanted[j];
                }
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            OfferResponse.prototype.toJSON = function() {
                return OfferResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return OfferResponse;
        })();

        v1.ReadRequest = (function() {

            const ReadRequest = function (properties) {
                this.keys = [];
                this.headerKeys = [];
                this.salvagedPartitions = [];
                this.lookups = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReadRequest.prototype.keys = $util.emptyArray;
            ReadRequest.prototype.requireCaughtUp = false;
            ReadRequest.prototype.headerKeys = $util.emptyArray;
            ReadRequest.prototype.allowUnreadable = null;
            ReadRequest.prototype.priority = null;
            ReadRequest.prototype.salvagedPartitions = $util.emptyArray;
            ReadRequest.prototype.lookups = $util.emptyArray;
            ReadRequest.prototype.omitValues = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReadRequest.prototype, "_allowUnreadable", {
                get: $util.oneOfGetter($oneOfFields = ["allowUnreadable"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReadRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReadRequest.prototype, "_omitValues", {
                get: $util.oneOfGetter($oneOfFields = ["omitValues"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReadRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.keys != null && message.keys.length)
                    for (let i = 0; i < message.keys.length; ++i)
                        writer.uint32(10).string(message.keys[i]);
                if (message.requireCaughtUp != null && $Object.hasOwnProperty.call(message, "requireCaughtUp") && message.requireCaughtUp !== false)
                    writer.uint32(24).bool(message.requireCaughtUp);
                if (message.headerKeys != null && message.headerKeys.length)
                    for (let i = 0; i < message.headerKeys.length; ++i)
                        writer.uint32(42).string(message.headerKeys[i]);
                if (message.allowUnreadable != null && $Object.hasOwnProperty.call(message, "allowUnreadable"))
                    writer.uint32(64).bool(message.allowUnreadable);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(74).string(message.priority);
                if (message.salvagedPartitions != null && message.salvagedPartitions.length)
                    writer.uint32(82).uint32s(message.salvagedPartitions);
                if (message.lookups != null && message.lookups.length)
                    for (let i = 0; i < message.lookups.length; ++i)
                        $root.dnd.v1.KeyVersion.encode(message.lookups[i], writer.uint32(90).fork(), _depth + 1).ldelim();
                if (message.omitValues != null && $Object.hasOwnProperty.call(message, "omitValues"))
                    writer.uint32(96).bool(message.omitValues);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReadRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReadRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.keys && message.keys.length))
                                message.keys = [];
                            message.keys.push(reader.stringVerify());
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.requireCaughtUp = value;
                            else
                                delete message.requireCaughtUp;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            if (!(message.headerKeys && message.headerKeys.length))
                                message.headerKeys = [];
                            message.headerKeys.push(reader.stringVerify());
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            message.allowUnreadable = reader.bool();
                            message._allowUnreadable = "allowUnreadable";
                            continue;
                        }
                    case 9: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    case 10: {
                            if (wireType === 2) {
                                if (!(message.salvagedPartitions && message.salvagedPartitions.length))
                                    message.salvagedPartitions = [];
                                reader.uint32s(message.salvagedPartitions);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.salvagedPartitions && message.salvagedPartitions.length))
                                message.salvagedPartitions = [];
                            message.salvagedPartitions.push(reader.uint32());
                            continue;
                        }
                    case 11: {
                            if (wireType !== 2)
                                break;
                            if (!(message.lookups && message.lookups.length))
                                message.lookups = [];
                            message.lookups.push($root.dnd.v1.KeyVersion.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 12: {
                            if (wireType !== 0)
                                break;
                            message.omitValues = reader.bool();
                            message._omitValues = "omitValues";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReadRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReadRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReadRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReadRequest();
                if (object.keys) {
                    if (!$Array.isArray(object.keys))
                        throw $TypeError(".dnd.v1.ReadRequest.keys: array expected");
                    message.keys = $Array(object.keys.length);
                    for (let i = 0; i < object.keys.length; ++i)
                        message.keys[i] = $String(object.keys[i]);
                }
                if (object.requireCaughtUp != null)
                    if (object.requireCaughtUp)
                        message.requireCaughtUp = $Boolean(object.requireCaughtUp);
                if (object.headerKeys) {
                    if (!$Array.isArray(object.headerKeys))
                        throw $TypeError(".dnd.v1.ReadRequest.headerKeys: array expected");
                    message.headerKeys = $Array(object.headerKeys.length);
                    for (let i = 0; i < object.headerKeys.length; ++i)
                        message.headerKeys[i] = $String(object.headerKeys[i]);
                }
                if (object.allowUnreadable != null)
                    message.allowUnreadable = $Boolean(object.allowUnreadable);
                if (object.priority != null)
                    message.priority = $String(object.priority);
                if (object.salvagedPartitions) {
                    if (!$Array.isArray(object.salvagedPartitions))
                        throw $TypeError(".dnd.v1.ReadRequest.salvagedPartitions: array expected");
                    message.salvagedPartitions = $Array(object.salvagedPartitions.length);
                    for (let i = 0; i < object.salvagedPartitions.length; ++i)
                        message.salvagedPartitions[i] = object.salvagedPartitions[i] >>> 0;
                }
                if (object.lookups) {
                    if (!$Array.isArray(object.lookups))
                        throw $TypeError(".dnd.v1.ReadRequest.lookups: array expected");
                    message.lookups = $Array(object.lookups.length);
                    for (let i = 0; i < object.lookups.length; ++i) {
                        if (!$util.isObject(object.lookups[i]))
                            throw $TypeError(".dnd.v1.ReadRequest.lookups: object expected");
                        message.lookups[i] = $root.dnd.v1.KeyVersion.fromObject(object.lookups[i], _depth + 1);
                    }
                }
                if (object.omitValues != null)
                    message.omitValues = $Boolean(object.omitValues);
                return message;
            };

            ReadRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.keys = [];
                    object.headerKeys = [];
                    object.salvagedPartitions = [];
                    object.lookups = [];
                }
                if (options.defaults)
                    object.requireCaughtUp = false;
                if (message.keys && message.keys.length) {
                    object.keys = $Array(message.keys.length);
                    for (let j = 0; j < message.keys.length; ++j)
                        object.keys[j] = message.keys[j];
                }
                if (message.requireCaughtUp != null && $Object.hasOwnProperty.call(message, "requireCaughtUp"))
                    object.requireCaughtUp = message.requireCaughtUp;
                if (message.headerKeys && message.headerKeys.length) {
                    object.headerKeys = $Array(message.headerKeys.length);
                    for (let j = 0; j < message.headerKeys.length; ++j)
                        object.headerKeys[j] = message.headerKeys[j];
                }
                if (message.allowUnreadable != null && $Object.hasOwnProperty.call(message, "allowUnreadable"))
                    object.allowUnreadable = message.allowUnreadable;
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                if (message.salvagedPartitions && message.salvagedPartitions.length) {
                    object.salvagedPartitions = $Array(message.salvagedPartitions.length);
                    for (let j = 0; j < message.salvagedPartitions.length; ++j)
                        object.salvagedPartitions[j] = message.salvagedPartitions[j];
                }
                if (message.lookups && message.lookups.length) {
                    object.lookups = $Array(message.lookups.length);
                    for (let j = 0; j < message.lookups.length; ++j)
                        object.lookups[j] = $root.dnd.v1.KeyVersion.toObject(message.lookups[j], options, _depth + 1);
                }
                if (message.omitValues != null && $Object.hasOwnProperty.call(message, "omitValues"))
                    object.omitValues = message.omitValues;
                return object;
            };

            ReadRequest.prototype.toJSON = function() {
                return ReadRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReadRequest;
        })();

        v1.ReadResponse = (function() {

            const ReadResponse = function (properties) {
                this.entries = [];
                this.remainingKeys = [];
                this.headers = [];
                this.unreadableKeys = [];
                this.absentKeys = [];
                this.pending = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReadResponse.prototype.entries = $util.emptyArray;
            ReadResponse.prototype.remainingKeys = $util.emptyArray;
            ReadResponse.prototype.status = null;
            ReadResponse.prototype.headers = $util.emptyArray;
            ReadResponse.prototype.unreadableKeys = $util.emptyArray;
            ReadResponse.prototype.absentKeys = $util.emptyArray;
            ReadResponse.prototype.pending = $util.emptyArray;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReadResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReadResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.entries != null && message.entries.length)
                    for (let i = 0; i < message.entries.length; ++i)
                        $root.dnd.v1.Entry.encode(message.entries[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.remainingKeys != null && message.remainingKeys.length)
                    for (let i = 0; i < message.remainingKeys.length; ++i)
                        writer.uint32(18).string(message.remainingKeys[i]);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.headers != null && message.headers.length)
                    for (let i = 0; i < message.headers.length; ++i)
                        $root.dnd.v1.EntryHeader.encode(message.headers[i], writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.unreadableKeys != null && message.unreadableKeys.length)
                    for (let i = 0; i < message.unreadableKeys.length; ++i)
                        writer.uint32(42).string(message.unreadableKeys[i]);
                if (message.absentKeys != null && message.absentKeys.length)
                    for (let i = 0; i < message.absentKeys.length; ++i)
                        writer.uint32(50).string(message.absentKeys[i]);
                if (message.pending != null && message.pending.length)
                    for (let i = 0; i < message.pending.length; ++i)
                        $root.dnd.v1.KeyLock.encode(message.pending[i], writer.uint32(58).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReadResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReadResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.entries && message.entries.length))
                                message.entries = [];
                            message.entries.push($root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if (!(message.remainingKeys && message.remainingKeys.length))
                                message.remainingKeys = [];
                            message.remainingKeys.push(reader.stringVerify());
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if (!(message.headers && message.headers.length))
                                message.headers = [];
                            message.headers.push($root.dnd.v1.EntryHeader.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            if (!(message.unreadableKeys && message.unreadableKeys.length))
                                message.unreadableKeys = [];
                            message.unreadableKeys.push(reader.stringVerify());
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if (!(message.absentKeys && message.absentKeys.length))
                                message.absentKeys = [];
                            message.absentKeys.push(reader.stringVerify());
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            if (!(message.pending && message.pending.length))
                                message.pending = [];
                            message.pending.push($root.dnd.v1.KeyLock.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReadResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReadResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReadResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReadResponse();
                if (object.entries) {
                    if (!$Array.isArray(object.entries))
                        throw $TypeError(".dnd.v1.ReadResponse.entries: array expected");
                    message.entries = $Array(object.entries.length);
                    for (let i = 0; i < object.entries.length; ++i) {
                        if (!$util.isObject(object.entries[i]))
                            throw $TypeError(".dnd.v1.ReadResponse.entries: object expected");
                        message.entries[i] = $root.dnd.v1.Entry.fromObject(object.entries[i], _depth + 1);
                    }
                }
                if (object.remainingKeys) {
                    if (!$Array.isArray(object.remainingKeys))
                        throw $TypeError(".dnd.v1.ReadResponse.remainingKeys: array expected");
                    message.remainingKeys = $Array(object.remainingKeys.length);
                    for (let i = 0; i < object.remainingKeys.length; ++i)
                        message.remainingKeys[i] = $String(object.remainingKeys[i]);
                }
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ReadResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.headers) {
                    if (!$Array.isArray(object.headers))
                        throw $TypeError(".dnd.v1.ReadResponse.headers: array expected");
                    message.headers = $Array(object.headers.length);
                    for (let i = 0; i < object.headers.length; ++i) {
                        if (!$util.isObject(object.headers[i]))
                            throw $TypeError(".dnd.v1.ReadResponse.headers: object expected");
                        message.headers[i] = $root.dnd.v1.EntryHeader.fromObject(object.headers[i], _depth + 1);
                    }
                }
                if (object.unreadableKeys) {
                    if (!$Array.isArray(object.unreadableKeys))
                        throw $TypeError(".dnd.v1.ReadResponse.unreadableKeys: array expected");
                    message.unreadableKeys = $Array(object.unreadableKeys.length);
                    for (let i = 0; i < object.unreadableKeys.length; ++i)
                        message.unreadableKeys[i] = $String(object.unreadableKeys[i]);
                }
                if (object.absentKeys) {
                    if (!$Array.isArray(object.absentKeys))
                        throw $TypeError(".dnd.v1.ReadResponse.absentKeys: array expected");
                    message.absentKeys = $Array(object.absentKeys.length);
                    for (let i = 0; i < object.absentKeys.length; ++i)
                        message.absentKeys[i] = $String(object.absentKeys[i]);
                }
                if (object.pending) {
                    if (!$Array.isArray(object.pending))
                        throw $TypeError(".dnd.v1.ReadResponse.pending: array expected");
                    message.pending = $Array(object.pending.length);
                    for (let i = 0; i < object.pending.length; ++i) {
                        if (!$util.isObject(object.pending[i]))
                            throw $TypeError(".dnd.v1.ReadResponse.pending: object expected");
                        message.pending[i] = $root.dnd.v1.KeyLock.fromObject(object.pending[i], _depth + 1);
                    }
                }
                return message;
            };

            ReadResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.entries = [];
                    object.remainingKeys = [];
                    object.headers = [];
                    object.unreadableKeys = [];
                    object.absentKeys = [];
                    object.pending = [];
                }
                if (message.entries && message.entries.length) {
                    object.entries = $Array(message.entries.length);
                    for (let j = 0; j < message.entries.length; ++j)
                        object.entries[j] = $root.dnd.v1.Entry.toObject(message.entries[j], options, _depth + 1);
                }
                if (message.remainingKeys && message.remainingKeys.length) {
                    object.remainingKeys = $Array(message.remainingKeys.length);
                    for (let j = 0; j < message.remainingKeys.length; ++j)
                        object.remainingKeys[j] = message.remainingKeys[j];
                }
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.headers && message.headers.length) {
                    object.headers = $Array(message.headers.length);
                    for (let j = 0; j < message.headers.length; ++j)
                        object.headers[j] = $root.dnd.v1.EntryHeader.toObject(message.headers[j], options, _depth + 1);
                }
                if (message.unreadableKeys && message.unreadableKeys.length) {
                    object.unreadableKeys = $Array(message.unreadableKeys.length);
                    for (let j = 0; j < message.unreadableKeys.length; ++j)
                        object.unreadableKeys[j] = message.unreadableKeys[j];
                }
                if (message.absentKeys && message.absentKeys.length) {
                    object.absentKeys = $Array(message.absentKeys.length);
                    for (let j = 0; j < message.absentKeys.length; ++j)
                        object.absentKeys[j] = message.absentKeys[j];
                }
                if (message.pending && message.pending.length) {
                    object.pending = $Array(message.pending.length);
                    for (let j = 0; j < message.pending.length; ++j)
                        object.pending[j] = $root.dnd.v1.KeyLock.toObject(message.pending[j], options, _depth + 1);
                }
                return object;
            };

            ReadResponse.prototype.toJSON = function() {
                return ReadResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReadResponse;
        })();

        v1.CopyRequest = (function() {

            const CopyRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CopyRequest.prototype.partitions = $util.newBuffer([]);
            CopyRequest.prototype.after = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CopyRequest.prototype, "_after", {
                get: $util.oneOfGetter($oneOfFields = ["after"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CopyRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions") && message.partitions.length)
                    writer.uint32(10).bytes(message.partitions);
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    writer.uint32(18).string(message.after);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CopyRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CopyRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.partitions = value;
                            else
                                delete message.partitions;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.after = reader.stringVerify();
                            message._after = "after";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CopyRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CopyRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CopyRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CopyRequest();
                if (object.partitions != null)
                    if (object.partitions.length)
                        if (typeof object.partitions === "string")
                            $util.base64.decode(object.partitions, message.partitions = $util.newBuffer($util.base64.length(object.partitions)), 0);
                        else if (object.partitions.length >= 0)
                            message.partitions = object.partitions;
                if (object.after != null)
                    message.after = $String(object.after);
                return message;
            };

            CopyRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if (options.bytes === $String)
                        object.partitions = "";
                    else {
                        object.partitions = [];
                        if (options.bytes !== $Array)
                            object.partitions = $util.newBuffer(object.partitions);
                    }
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions"))
                    object.partitions = options.bytes === $String ? $util.base64.encode(message.partitions, 0, message.partitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.partitions) : message.partitions;
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                return object;
            };

            CopyRequest.prototype.toJSON = function() {
                return CopyRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CopyRequest;
        })();

        v1.CopyResponse = (function() {

            const CopyResponse = function (properties) {
                this.entries = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CopyResponse.prototype.entries = $util.emptyArray;
            CopyResponse.prototype.nextCursor = null;
            CopyResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CopyResponse.prototype, "_nextCursor", {
                get: $util.oneOfGetter($oneOfFields = ["nextCursor"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CopyResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CopyResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.entries != null && message.entries.length)
                    for (let i = 0; i < message.entries.length; ++i)
                        $root.dnd.v1.Entry.encode(message.entries[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    writer.uint32(18).string(message.nextCursor);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CopyResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CopyResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.entries && message.entries.length))
                                message.entries = [];
                            message.entries.push($root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.nextCursor = reader.stringVerify();
                            message._nextCursor = "nextCursor";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CopyResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CopyResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CopyResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CopyResponse();
                if (object.entries) {
                    if (!$Array.isArray(object.entries))
                        throw $TypeError(".dnd.v1.CopyResponse.entries: array expected");
                    message.entries = $Array(object.entries.length);
                    for (let i = 0; i < object.entries.length; ++i) {
                        if (!$util.isObject(object.entries[i]))
                            throw $TypeError(".dnd.v1.CopyResponse.entries: object expected");
                        message.entries[i] = $root.dnd.v1.Entry.fromObject(object.entries[i], _depth + 1);
                    }
                }
                if (object.nextCursor != null)
                    message.nextCursor = $String(object.nextCursor);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.CopyResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            CopyResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.entries = [];
                if (message.entries && message.entries.length) {
                    object.entries = $Array(message.entries.length);
                    for (let j = 0; j < message.entries.length; ++j)
                        object.entries[j] = $root.dnd.v1.Entry.toObject(message.entries[j], options, _depth + 1);
                }
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    object.nextCursor = message.nextCursor;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            CopyResponse.prototype.toJSON = function() {
                return CopyResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CopyResponse;
        })();

        v1.ListRecordsRequest = (function() {

            const ListRecordsRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListRecordsRequest.prototype.after = null;
            ListRecordsRequest.prototype.since = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRecordsRequest.prototype, "_after", {
                get: $util.oneOfGetter($oneOfFields = ["after"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListRecordsRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    writer.uint32(10).string(message.after);
                if (message.since != null && $Object.hasOwnProperty.call(message, "since") && (typeof message.since === "object" ? message.since.low || message.since.high : message.since !== 0))
                    writer.uint32(16).uint64(message.since);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListRecordsRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListRecordsRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.after = reader.stringVerify();
                            message._after = "after";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.since = value;
                            else
                                delete message.since;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListRecordsRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListRecordsRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListRecordsRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListRecordsRequest();
                if (object.after != null)
                    message.after = $String(object.after);
                if (object.since != null)
                    if (typeof object.since === "object" ? object.since.low || object.since.high : $Number(object.since) !== 0)
                        if ($util.Long)
                            message.since = $util.Long.fromValue(object.since, true);
                        else if (typeof object.since === "string")
                            message.since = $parseInt(object.since, 10);
                        else if (typeof object.since === "number")
                            message.since = object.since;
                        else if (typeof object.since === "object")
                            message.since = new $util.LongBits(object.since.low >>> 0, object.since.high >>> 0).toNumber(true);
                return message;
            };

            ListRecordsRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.since = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.since = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                if (message.since != null && $Object.hasOwnProperty.call(message, "since"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.since = typeof message.since === "number" ? $BigInt(message.since) : $util.Long.fromBits(message.since.low >>> 0, message.since.high >>> 0, true).toBigInt();
                    else if (typeof message.since === "number")
                        object.since = options.longs === $String ? $String(message.since) : message.since;
                    else
                        object.since = options.longs === $String ? $util.Long.prototype.toString.call(message.since) : options.longs === $Number ? new $util.LongBits(message.since.low >>> 0, message.since.high >>> 0).toNumber(true) : message.since;
                return object;
            };

            ListRecordsRequest.prototype.toJSON = function() {
                return ListRecordsRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListRecordsRequest;
        })();

        v1.ListRecordsResponse = (function() {

            const ListRecordsResponse = function (properties) {
                this.records = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListRecordsResponse.prototype.records = $util.emptyArray;
            ListRecordsResponse.prototype.nextCursor = null;
            ListRecordsResponse.prototype.locksUntil = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            ListRecordsResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRecordsResponse.prototype, "_nextCursor", {
                get: $util.oneOfGetter($oneOfFields = ["nextCursor"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRecordsResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListRecordsResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.records != null && message.records.length)
                    for (let i = 0; i < message.records.length; ++i)
                        writer.uint32(10).string(message.records[i]);
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    writer.uint32(18).string(message.nextCursor);
                if (message.locksUntil != null && $Object.hasOwnProperty.call(message, "locksUntil") && (typeof message.locksUntil === "object" ? message.locksUntil.low || message.locksUntil.high : message.locksUntil !== 0))
                    writer.uint32(24).uint64(message.locksUntil);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListRecordsResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListRecordsResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.records && message.records.length))
                                message.records = [];
                            message.records.push(reader.stringVerify());
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.nextCursor = reader.stringVerify();
                            message._nextCursor = "nextCursor";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.locksUntil = value;
                            else
                                delete message.locksUntil;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListRecordsResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListRecordsResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListRecordsResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListRecordsResponse();
                if (object.records) {
                    if (!$Array.isArray(object.records))
                        throw $TypeError(".dnd.v1.ListRecordsResponse.records: array expected");
                    message.records = $Array(object.records.length);
                    for (let i = 0; i < object.records.length; ++i)
                        message.records[i] = $String(object.records[i]);
                }
                if (object.nextCursor != null)
                    message.nextCursor = $String(object.nextCursor);
                if (object.locksUntil != null)
                    if (typeof object.locksUntil === "object" ? object.locksUntil.low || object.locksUntil.high : $Number(object.locksUntil) !== 0)
                        if ($util.Long)
                            message.locksUntil = $util.Long.fromValue(object.locksUntil, true);
                        else if (typeof object.locksUntil === "string")
                            message.locksUntil = $parseInt(object.locksUntil, 10);
                        else if (typeof object.locksUntil === "number")
                            message.locksUntil = object.locksUntil;
                        else if (typeof object.locksUntil === "object")
                            message.locksUntil = new $util.LongBits(object.locksUntil.low >>> 0, object.locksUntil.high >>> 0).toNumber(true);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ListRecordsResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            ListRecordsResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.records = [];
                if (options.defaults)
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.locksUntil = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.locksUntil = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                if (message.records && message.records.length) {
                    object.records = $Array(message.records.length);
                    for (let j = 0; j < message.records.length; ++j)
                        object.records[j] = message.records[j];
                }
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    object.nextCursor = message.nextCursor;
                if (message.locksUntil != null && $Object.hasOwnProperty.call(message, "locksUntil"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.locksUntil = typeof message.locksUntil === "number" ? $BigInt(message.locksUntil) : $util.Long.fromBits(message.locksUntil.low >>> 0, message.locksUntil.high >>> 0, true).toBigInt();
                    else if (typeof message.locksUntil === "number")
                        object.locksUntil = options.longs === $String ? $String(message.locksUntil) : message.locksUntil;
                    else
                        object.locksUntil = options.longs === $String ? $util.Long.prototype.toString.call(message.locksUntil) : options.longs === $Number ? new $util.LongBits(message.locksUntil.low >>> 0, message.locksUntil.high >>> 0).toNumber(true) : message.locksUntil;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            ListRecordsResponse.prototype.toJSON = function() {
                return ListRecordsResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListRecordsResponse;
        })();

        v1.OpenSnapshotRequest = (function() {

            const OpenSnapshotRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            OpenSnapshotRequest.prototype.id = "";

            OpenSnapshotRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.id != null && $Object.hasOwnProperty.call(message, "id") && message.id !== "")
                    writer.uint32(10).string(message.id);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            OpenSnapshotRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.OpenSnapshotRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.id = value;
                            else
                                delete message.id;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            OpenSnapshotRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.OpenSnapshotRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.OpenSnapshotRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.OpenSnapshotRequest();
                if (object.id != null)
                    if (typeof object.id !== "string" || object.id.length)
                        message.id = $String(object.id);
                return message;
            };

            OpenSnapshotRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.id = "";
                if (message.id != null && $Object.hasOwnProperty.call(message, "id"))
                    object.id = message.id;
                return object;
            };

            OpenSnapshotRequest.prototype.toJSON = function() {
                return OpenSnapshotRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return OpenSnapshotRequest;
        })();

        v1.OpenSnapshotResponse = (function() {

            const OpenSnapshotResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            OpenSnapshotResponse.prototype.totalBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            OpenSnapshotResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(OpenSnapshotResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            OpenSnapshotResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.totalBytes != null && $Object.hasOwnProperty.call(message, "totalBytes") && (typeof message.totalBytes === "object" ? message.totalBytes.low || message.totalBytes.high : message.totalBytes !== 0))
                    writer.uint32(8).uint64(message.totalBytes);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            OpenSnapshotResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.OpenSnapshotResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.totalBytes = value;
                            else
                                delete message.totalBytes;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            OpenSnapshotResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.OpenSnapshotResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.OpenSnapshotResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.OpenSnapshotResponse();
                if (object.totalBytes != null)
                    if (typeof object.totalBytes === "object" ? object.totalBytes.low || object.totalBytes.high : $Number(object.totalBytes) !== 0)
                        if ($util.Long)
                            message.totalBytes = $util.Long.fromValue(object.totalBytes, true);
                        else if (typeof object.totalBytes === "string")
                            message.totalBytes = $parseInt(object.totalBytes, 10);
                        else if (typeof object.totalBytes === "number")
                            message.totalBytes = object.totalBytes;
                        else if (typeof object.totalBytes === "object")
                            message.totalBytes = new $util.LongBits(object.totalBytes.low >>> 0, object.totalBytes.high >>> 0).toNumber(true);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.OpenSnapshotResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            OpenSnapshotResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.totalBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.totalBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                if (message.totalBytes != null && $Object.hasOwnProperty.call(message, "totalBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.totalBytes = typeof message.totalBytes === "number" ? $BigInt(message.totalBytes) : $util.Long.fromBits(message.totalBytes.low >>> 0, message.totalBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.totalBytes === "number")
                        object.totalBytes = options.longs === $String ? $String(message.totalBytes) : message.totalBytes;
                    else
                        object.totalBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.totalBytes) : options.longs === $Number ? new $util.LongBits(message.totalBytes.low >>> 0, message.totalBytes.high >>> 0).toNumber(true) : message.totalBytes;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            OpenSnapshotResponse.prototype.toJSON = function() {
                return OpenSnapshotResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return OpenSnapshotResponse;
        })();

        v1.ReadSnapshotRequest = (function() {

            const ReadSnapshotRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReadSnapshotRequest.prototype.id = "";
            ReadSnapshotRequest.prototype.file = 0;
            ReadSnapshotRequest.prototype.offset = 0;
            ReadSnapshotRequest.prototype.maxBytes = 0;

            ReadSnapshotRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.id != null && $Object.hasOwnProperty.call(message, "id") && message.id !== "")
                    writer.uint32(10).string(message.id);
                if (message.file != null && $Object.hasOwnProperty.call(message, "file") && message.file !== 0)
                    writer.uint32(16).uint32(message.file);
                if (message.offset != null && $Object.hasOwnProperty.call(message, "offset") && message.offset !== 0)
                    writer.uint32(24).uint32(message.offset);
                if (message.maxBytes != null && $Object.hasOwnProperty.call(message, "maxBytes") && message.maxBytes !== 0)
                    writer.uint32(32).uint32(message.maxBytes);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReadSnapshotRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReadSnapshotRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.id = value;
                            else
                                delete message.id;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.file = value;
                            else
                                delete message.file;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.offset = value;
                            else
                                delete message.offset;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.maxBytes = value;
                            else
                                delete message.maxBytes;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReadSnapshotRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReadSnapshotRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReadSnapshotRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReadSnapshotRequest();
                if (object.id != null)
                    if (typeof object.id !== "string" || object.id.length)
                        message.id = $String(object.id);
                if (object.file != null)
                    if ($Number(object.file) !== 0)
                        message.file = object.file >>> 0;
                if (object.offset != null)
                    if ($Number(object.offset) !== 0)
                        message.offset = object.offset >>> 0;
                if (object.maxBytes != null)
                    if ($Number(object.maxBytes) !== 0)
                        message.maxBytes = object.maxBytes >>> 0;
                return message;
            };

            ReadSnapshotRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.id = "";
                    object.file = 0;
                    object.offset = 0;
                    object.maxBytes = 0;
                }
                if (message.id != null && $Object.hasOwnProperty.call(message, "id"))
                    object.id = message.id;
                if (message.file != null && $Object.hasOwnProperty.call(message, "file"))
                    object.file = message.file;
                if (message.offset != null && $Object.hasOwnProperty.call(message, "offset"))
                    object.offset = message.offset;
                if (message.maxBytes != null && $Object.hasOwnProperty.call(message, "maxBytes"))
                    object.maxBytes = message.maxBytes;
                return object;
            };

            ReadSnapshotRequest.prototype.toJSON = function() {
                return ReadSnapshotRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReadSnapshotRequest;
        })();

        v1.ReadSnapshotResponse = (function() {

            const ReadSnapshotResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ReadSnapshotResponse.prototype.name = null;
            ReadSnapshotResponse.prototype.fileBytes = 0;
            ReadSnapshotResponse.prototype.content = $util.newBuffer([]);

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ReadSnapshotResponse.prototype, "_name", {
                get: $util.oneOfGetter($oneOfFields = ["name"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ReadSnapshotResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
                    writer.uint32(10).string(message.name);
                if (message.fileBytes != null && $Object.hasOwnProperty.call(message, "fileBytes") && message.fileBytes !== 0)
                    writer.uint32(16).uint32(message.fileBytes);
                if (message.content != null && $Object.hasOwnProperty.call(message, "content") && message.content.length)
                    writer.uint32(26).bytes(message.content);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ReadSnapshotResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ReadSnapshotResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.name = reader.stringVerify();
                            message._name = "name";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.fileBytes = value;
                            else
                                delete message.fileBytes;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.content = value;
                            else
                                delete message.content;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ReadSnapshotResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ReadSnapshotResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ReadSnapshotResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ReadSnapshotResponse();
                if (object.name != null)
                    message.name = $String(object.name);
                if (object.fileBytes != null)
                    if ($Number(object.fileBytes) !== 0)
                        message.fileBytes = object.fileBytes >>> 0;
                if (object.content != null)
                    if (object.content.length)
                        if (typeof object.content === "string")
                            $util.base64.decode(object.content, message.content = $util.newBuffer($util.base64.length(object.content)), 0);
                        else if (object.content.length >= 0)
                            message.content = object.content;
                return message;
            };

            ReadSnapshotResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.fileBytes = 0;
                    if (options.bytes === $String)
                        object.content = "";
                    else {
                        object.content = [];
                        if (options.bytes !== $Array)
                            object.content = $util.newBuffer(object.content);
                    }
                }
                if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
                    object.name = message.name;
                if (message.fileBytes != null && $Object.hasOwnProperty.call(message, "fileBytes"))
                    object.fileBytes = message.fileBytes;
                if (message.content != null && $Object.hasOwnProperty.call(message, "content"))
                    object.content = options.bytes === $String ? $util.base64.encode(message.content, 0, message.content.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.content) : message.content;
                return object;
            };

            ReadSnapshotResponse.prototype.toJSON = function() {
                return ReadSnapshotResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ReadSnapshotResponse;
        })();

        v1.CloseSnapshotRequest = (function() {

            const CloseSnapshotRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CloseSnapshotRequest.prototype.id = "";

            CloseSnapshotRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.id != null && $Object.hasOwnProperty.call(message, "id") && message.id !== "")
                    writer.uint32(10).string(message.id);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CloseSnapshotRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CloseSnapshotRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.id = value;
                            else
                                delete message.id;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CloseSnapshotRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CloseSnapshotRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CloseSnapshotRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CloseSnapshotRequest();
                if (object.id != null)
                    if (typeof object.id !== "string" || object.id.length)
                        message.id = $String(object.id);
                return message;
            };

            CloseSnapshotRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.id = "";
                if (message.id != null && $Object.hasOwnProperty.call(message, "id"))
                    object.id = message.id;
                return object;
            };

            CloseSnapshotRequest.prototype.toJSON = function() {
                return CloseSnapshotRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CloseSnapshotRequest;
        })();

        v1.CloseSnapshotResponse = (function() {

            const CloseSnapshotResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CloseSnapshotResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CloseSnapshotResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CloseSnapshotResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    reader.skipType(tag & 7, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CloseSnapshotResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CloseSnapshotResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CloseSnapshotResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                return new $root.dnd.v1.CloseSnapshotResponse();
            };

            CloseSnapshotResponse.toObject = function () {
                return {};
            };

            CloseSnapshotResponse.prototype.toJSON = function() {
                return CloseSnapshotResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CloseSnapshotResponse;
        })();

        v1.ListRequest = (function() {

            const ListRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListRequest.prototype.prefix = "";
            ListRequest.prototype.after = "";
            ListRequest.prototype.limit = 0;
            ListRequest.prototype.partitions = $util.newBuffer([]);
            ListRequest.prototype.includeValues = false;
            ListRequest.prototype.upTo = null;
            ListRequest.prototype.allowLagging = null;
            ListRequest.prototype.priority = null;
            ListRequest.prototype.maxBytes = null;
            ListRequest.prototype.reverse = null;
            ListRequest.prototype.delimiter = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_upTo", {
                get: $util.oneOfGetter($oneOfFields = ["upTo"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_allowLagging", {
                get: $util.oneOfGetter($oneOfFields = ["allowLagging"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_maxBytes", {
                get: $util.oneOfGetter($oneOfFields = ["maxBytes"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_reverse", {
                get: $util.oneOfGetter($oneOfFields = ["reverse"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListRequest.prototype, "_delimiter", {
                get: $util.oneOfGetter($oneOfFields = ["delimiter"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix") && message.prefix !== "")
                    writer.uint32(10).string(message.prefix);
                if (message.after != null && $Object.hasOwnProperty.call(message, "after") && message.after !== "")
                    writer.uint32(18).string(message.after);
                if (message.limit != null && $Object.hasOwnProperty.call(message, "limit") && message.limit !== 0)
                    writer.uint32(24).uint32(message.limit);
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions") && message.partitions.length)
                    writer.uint32(34).bytes(message.partitions);
                if (message.includeValues != null && $Object.hasOwnProperty.call(message, "includeValues") && message.includeValues !== false)
                    writer.uint32(40).bool(message.includeValues);
                if (message.upTo != null && $Object.hasOwnProperty.call(message, "upTo"))
                    writer.uint32(50).string(message.upTo);
                if (message.allowLagging != null && $Object.hasOwnProperty.call(message, "allowLagging"))
                    writer.uint32(56).bool(message.allowLagging);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(74).string(message.priority);
                if (message.maxBytes != null && $Object.hasOwnProperty.call(message, "maxBytes"))
                    writer.uint32(80).uint32(message.maxBytes);
                if (message.reverse != null && $Object.hasOwnProperty.call(message, "reverse"))
                    writer.uint32(88).bool(message.reverse);
                if (message.delimiter != null && $Object.hasOwnProperty.call(message, "delimiter"))
                    writer.uint32(98).string(message.delimiter);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.prefix = value;
                            else
                                delete message.prefix;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.after = value;
                            else
                                delete message.after;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.limit = value;
                            else
                                delete message.limit;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.partitions = value;
                            else
                                delete message.partitions;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.includeValues = value;
                            else
                                delete message.includeValues;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.upTo = reader.stringVerify();
                            message._upTo = "upTo";
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            message.allowLagging = reader.bool();
                            message._allowLagging = "allowLagging";
                            continue;
                        }
                    case 9: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    case 10: {
                            if (wireType !== 0)
                                break;
                            message.maxBytes = reader.uint32();
                            message._maxBytes = "maxBytes";
                            continue;
                        }
                    case 11: {
                            if (wireType !== 0)
                                break;
                            message.reverse = reader.bool();
                            message._reverse = "reverse";
                            continue;
                        }
                    case 12: {
                            if (wireType !== 2)
                                break;
                            message.delimiter = reader.stringVerify();
                            message._delimiter = "delimiter";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListRequest();
                if (object.prefix != null)
                    if (typeof object.prefix !== "string" || object.prefix.length)
                        message.prefix = $String(object.prefix);
                if (object.after != null)
                    if (typeof object.after !== "string" || object.after.length)
                        message.after = $String(object.after);
                if (object.limit != null)
                    if ($Number(object.limit) !== 0)
                        message.limit = object.limit >>> 0;
                if (object.partitions != null)
                    if (object.partitions.length)
                        if (typeof object.partitions === "string")
                            $util.base64.decode(object.partitions, message.partitions = $util.newBuffer($util.base64.length(object.partitions)), 0);
                        else if (object.partitions.length >= 0)
                            message.partitions = object.partitions;
                if (object.includeValues != null)
                    if (object.includeValues)
                        message.includeValues = $Boolean(object.includeValues);
                if (object.upTo != null)
                    message.upTo = $String(object.upTo);
                if (object.allowLagging != null)
                    message.allowLagging = $Boolean(object.allowLagging);
                if (object.priority != null)
                    message.priority = $String(object.priority);
                if (object.maxBytes != null)
                    message.maxBytes = object.maxBytes >>> 0;
                if (object.reverse != null)
                    message.reverse = $Boolean(object.reverse);
                if (object.delimiter != null)
                    message.delimiter = $String(object.delimiter);
                return message;
            };

            ListRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.prefix = "";
                    object.after = "";
                    object.limit = 0;
                    if (options.bytes === $String)
                        object.partitions = "";
                    else {
                        object.partitions = [];
                        if (options.bytes !== $Array)
                            object.partitions = $util.newBuffer(object.partitions);
                    }
                    object.includeValues = false;
                }
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix"))
                    object.prefix = message.prefix;
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                if (message.limit != null && $Object.hasOwnProperty.call(message, "limit"))
                    object.limit = message.limit;
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions"))
                    object.partitions = options.bytes === $String ? $util.base64.encode(message.partitions, 0, message.partitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.partitions) : message.partitions;
                if (message.includeValues != null && $Object.hasOwnProperty.call(message, "includeValues"))
                    object.includeValues = message.includeValues;
                if (message.upTo != null && $Object.hasOwnProperty.call(message, "upTo"))
                    object.upTo = message.upTo;
                if (message.allowLagging != null && $Object.hasOwnProperty.call(message, "allowLagging"))
                    object.allowLagging = message.allowLagging;
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                if (message.maxBytes != null && $Object.hasOwnProperty.call(message, "maxBytes"))
                    object.maxBytes = message.maxBytes;
                if (message.reverse != null && $Object.hasOwnProperty.call(message, "reverse"))
                    object.reverse = message.reverse;
                if (message.delimiter != null && $Object.hasOwnProperty.call(message, "delimiter"))
                    object.delimiter = message.delimiter;
                return object;
            };

            ListRequest.prototype.toJSON = function() {
                return ListRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListRequest;
        })();

        v1.ListResponse = (function() {

            const ListResponse = function (properties) {
                this.entries = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListResponse.prototype.entries = $util.emptyArray;
            ListResponse.prototype.nextCursor = null;
            ListResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListResponse.prototype, "_nextCursor", {
                get: $util.oneOfGetter($oneOfFields = ["nextCursor"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.entries != null && message.entries.length)
                    for (let i = 0; i < message.entries.length; ++i)
                        $root.dnd.v1.ListedEntry.encode(message.entries[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    writer.uint32(26).string(message.nextCursor);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.entries && message.entries.length))
                                message.entries = [];
                            message.entries.push($root.dnd.v1.ListedEntry.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.nextCursor = reader.stringVerify();
                            message._nextCursor = "nextCursor";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListResponse();
                if (object.entries) {
                    if (!$Array.isArray(object.entries))
                        throw $TypeError(".dnd.v1.ListResponse.entries: array expected");
                    message.entries = $Array(object.entries.length);
                    for (let i = 0; i < object.entries.length; ++i) {
                        if (!$util.isObject(object.entries[i]))
                            throw $TypeError(".dnd.v1.ListResponse.entries: object expected");
                        message.entries[i] = $root.dnd.v1.ListedEntry.fromObject(object.entries[i], _depth + 1);
                    }
                }
                if (object.nextCursor != null)
                    message.nextCursor = $String(object.nextCursor);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ListResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            ListResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.entries = [];
                if (message.entries && message.entries.length) {
                    object.entries = $Array(message.entries.length);
                    for (let j = 0; j < message.entries.length; ++j)
                        object.entries[j] = $root.dnd.v1.ListedEntry.toObject(message.entries[j], options, _depth + 1);
                }
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    object.nextCursor = message.nextCursor;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            ListResponse.prototype.toJSON = function() {
                return ListResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListResponse;
        })();

        v1.ListedEntry = (function() {

            const ListedEntry = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListedEntry.prototype.key = "";
            ListedEntry.prototype.version = "";
            ListedEntry.prototype.contentType = null;
            ListedEntry.prototype.value = null;
            ListedEntry.prototype.expiresAt = null;
            ListedEntry.prototype.size = 0;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListedEntry.prototype, "_contentType", {
                get: $util.oneOfGetter($oneOfFields = ["contentType"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListedEntry.prototype, "_value", {
                get: $util.oneOfGetter($oneOfFields = ["value"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListedEntry.prototype, "_expiresAt", {
                get: $util.oneOfGetter($oneOfFields = ["expiresAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListedEntry.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    writer.uint32(26).string(message.contentType);
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    writer.uint32(34).bytes(message.value);
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    writer.uint32(40).uint64(message.expiresAt);
                if (message.size != null && $Object.hasOwnProperty.call(message, "size") && message.size !== 0)
                    writer.uint32(64).uint32(message.size);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListedEntry.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListedEntry();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.contentType = reader.stringVerify();
                            message._contentType = "contentType";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.value = reader.bytes();
                            message._value = "value";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.expiresAt = reader.uint64();
                            message._expiresAt = "expiresAt";
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.size = value;
                            else
                                delete message.size;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListedEntry.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListedEntry)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListedEntry: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListedEntry();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.contentType != null)
                    message.contentType = $String(object.contentType);
                if (object.value != null)
                    if (typeof object.value === "string")
                        $util.base64.decode(object.value, message.value = $util.newBuffer($util.base64.length(object.value)), 0);
                    else if (object.value.length >= 0)
                        message.value = object.value;
                if (object.expiresAt != null)
                    if ($util.Long)
                        message.expiresAt = $util.Long.fromValue(object.expiresAt, true);
                    else if (typeof object.expiresAt === "string")
                        message.expiresAt = $parseInt(object.expiresAt, 10);
                    else if (typeof object.expiresAt === "number")
                        message.expiresAt = object.expiresAt;
                    else if (typeof object.expiresAt === "object")
                        message.expiresAt = new $util.LongBits(object.expiresAt.low >>> 0, object.expiresAt.high >>> 0).toNumber(true);
                if (object.size != null)
                    if ($Number(object.size) !== 0)
                        message.size = object.size >>> 0;
                return message;
            };

            ListedEntry.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.version = "";
                    object.size = 0;
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    object.contentType = message.contentType;
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    object.value = options.bytes === $String ? $util.base64.encode(message.value, 0, message.value.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.value) : message.value;
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
                    else if (typeof message.expiresAt === "number")
                        object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
                    else
                        object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    object.size = message.size;
                return object;
            };

            ListedEntry.prototype.toJSON = function() {
                return ListedEntry.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListedEntry;
        })();

        v1.ScanRequest = (function() {

            const ScanRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ScanRequest.prototype.prefix = "";
            ScanRequest.prototype.position = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            ScanRequest.prototype.count = 0;
            ScanRequest.prototype.requireCaughtUp = false;
            ScanRequest.prototype.substring = null;
            ScanRequest.prototype.priority = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ScanRequest.prototype, "_substring", {
                get: $util.oneOfGetter($oneOfFields = ["substring"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ScanRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ScanRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix") && message.prefix !== "")
                    writer.uint32(10).string(message.prefix);
                if (message.position != null && $Object.hasOwnProperty.call(message, "position") && (typeof message.position === "object" ? message.position.low || message.position.high : message.position !== 0))
                    writer.uint32(16).uint64(message.position);
                if (message.count != null && $Object.hasOwnProperty.call(message, "count") && message.count !== 0)
                    writer.uint32(24).uint32(message.count);
                if (message.requireCaughtUp != null && $Object.hasOwnProperty.call(message, "requireCaughtUp") && message.requireCaughtUp !== false)
                    writer.uint32(32).bool(message.requireCaughtUp);
                if (message.substring != null && $Object.hasOwnProperty.call(message, "substring"))
                    writer.uint32(50).string(message.substring);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(58).string(message.priority);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ScanRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ScanRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.prefix = value;
                            else
                                delete message.prefix;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.position = value;
                            else
                                delete message.position;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.count = value;
                            else
                                delete message.count;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.requireCaughtUp = value;
                            else
                                delete message.requireCaughtUp;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.substring = reader.stringVerify();
                            message._substring = "substring";
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ScanRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ScanRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ScanRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ScanRequest();
                if (object.prefix != null)
                    if (typeof object.prefix !== "string" || object.prefix.length)
                        message.prefix = $String(object.prefix);
                if (object.position != null)
                    if (typeof object.position === "object" ? object.position.low || object.position.high : $Number(object.position) !== 0)
                        if ($util.Long)
                            message.position = $util.Long.fromValue(object.position, true);
                        else if (typeof object.position === "string")
                            message.position = $parseInt(object.position, 10);
                        else if (typeof object.position === "number")
                            message.position = object.position;
                        else if (typeof object.position === "object")
                            message.position = new $util.LongBits(object.position.low >>> 0, object.position.high >>> 0).toNumber(true);
                if (object.count != null)
                    if ($Number(object.count) !== 0)
                        message.count = object.count >>> 0;
                if (object.requireCaughtUp != null)
                    if (object.requireCaughtUp)
                        message.requireCaughtUp = $Boolean(object.requireCaughtUp);
                if (object.substring != null)
                    message.substring = $String(object.substring);
                if (object.priority != null)
                    message.priority = $String(object.priority);
                return message;
            };

            ScanRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.prefix = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.position = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.position = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.count = 0;
                    object.requireCaughtUp = false;
                }
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix"))
                    object.prefix = message.prefix;
                if (message.position != null && $Object.hasOwnProperty.call(message, "position"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.position = typeof message.position === "number" ? $BigInt(message.position) : $util.Long.fromBits(message.position.low >>> 0, message.position.high >>> 0, true).toBigInt();
                    else if (typeof message.position === "number")
                        object.position = options.longs === $String ? $String(message.position) : message.position;
                    else
                        object.position = options.longs === $String ? $util.Long.prototype.toString.call(message.position) : options.longs === $Number ? new $util.LongBits(message.position.low >>> 0, message.position.high >>> 0).toNumber(true) : message.position;
                if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
                    object.count = message.count;
                if (message.requireCaughtUp != null && $Object.hasOwnProperty.call(message, "requireCaughtUp"))
                    object.requireCaughtUp = message.requireCaughtUp;
                if (message.substring != null && $Object.hasOwnProperty.call(message, "substring"))
                    object.substring = message.substring;
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                return object;
            };

            ScanRequest.prototype.toJSON = function() {
                return ScanRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ScanRequest;
        })();

        v1.ScanResponse = (function() {

            const ScanResponse = function (properties) {
                this.keys = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ScanResponse.prototype.keys = $util.emptyArray;
            ScanResponse.prototype.end = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            ScanResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ScanResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ScanResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.keys != null && message.keys.length)
                    for (let i = 0; i < message.keys.length; ++i)
                        writer.uint32(10).string(message.keys[i]);
                if (message.end != null && $Object.hasOwnProperty.call(message, "end") && (typeof message.end === "object" ? message.end.low || message.end.high : message.end !== 0))
                    writer.uint32(16).uint64(message.end);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ScanResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ScanResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.keys && message.keys.length))
                                message.keys = [];
                            message.keys.push(reader.stringVerify());
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.end = value;
                            else
                                delete message.end;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ScanResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ScanResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ScanResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ScanResponse();
                if (object.keys) {
                    if (!$Array.isArray(object.keys))
                        throw $TypeError(".dnd.v1.ScanResponse.keys: array expected");
                    message.keys = $Array(object.keys.length);
                    for (let i = 0; i < object.keys.length; ++i)
                        message.keys[i] = $String(object.keys[i]);
                }
                if (object.end != null)
                    if (typeof object.end === "object" ? object.end.low || object.end.high : $Number(object.end) !== 0)
                        if ($util.Long)
                            message.end = $util.Long.fromValue(object.end, true);
                        else if (typeof object.end === "string")
                            message.end = $parseInt(object.end, 10);
                        else if (typeof object.end === "number")
                            message.end = object.end;
                        else if (typeof object.end === "object")
                            message.end = new $util.LongBits(object.end.low >>> 0, object.end.high >>> 0).toNumber(true);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ScanResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            ScanResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.keys = [];
                if (options.defaults)
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.end = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.end = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                if (message.keys && message.keys.length) {
                    object.keys = $Array(message.keys.length);
                    for (let j = 0; j < message.keys.length; ++j)
                        object.keys[j] = message.keys[j];
                }
                if (message.end != null && $Object.hasOwnProperty.call(message, "end"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.end = typeof message.end === "number" ? $BigInt(message.end) : $util.Long.fromBits(message.end.low >>> 0, message.end.high >>> 0, true).toBigInt();
                    else if (typeof message.end === "number")
                        object.end = options.longs === $String ? $String(message.end) : message.end;
                    else
                        object.end = options.longs === $String ? $util.Long.prototype.toString.call(message.end) : options.longs === $Number ? new $util.LongBits(message.end.low >>> 0, message.end.high >>> 0).toNumber(true) : message.end;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            ScanResponse.prototype.toJSON = function() {
                return ScanResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ScanResponse;
        })();

        v1.CountRequest = (function() {

            const CountRequest = function (properties) {
                this.buckets = [];
                this.excludedKeys = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CountRequest.prototype.prefix = "";
            CountRequest.prototype.buckets = $util.emptyArray;
            CountRequest.prototype.after = null;
            CountRequest.prototype.excludedKeys = $util.emptyArray;
            CountRequest.prototype.priority = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CountRequest.prototype, "_after", {
                get: $util.oneOfGetter($oneOfFields = ["after"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CountRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CountRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix") && message.prefix !== "")
                    writer.uint32(10).string(message.prefix);
                if (message.buckets != null && message.buckets.length)
                    writer.uint32(18).uint32s(message.buckets);
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    writer.uint32(26).string(message.after);
                if (message.excludedKeys != null && message.excludedKeys.length)
                    for (let i = 0; i < message.excludedKeys.length; ++i)
                        writer.uint32(42).string(message.excludedKeys[i]);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(50).string(message.priority);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CountRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CountRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.prefix = value;
                            else
                                delete message.prefix;
                            continue;
                        }
                    case 2: {
                            if (wireType === 2) {
                                if (!(message.buckets && message.buckets.length))
                                    message.buckets = [];
                                reader.uint32s(message.buckets);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.buckets && message.buckets.length))
                                message.buckets = [];
                            message.buckets.push(reader.uint32());
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.after = reader.stringVerify();
                            message._after = "after";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            if (!(message.excludedKeys && message.excludedKeys.length))
                                message.excludedKeys = [];
                            message.excludedKeys.push(reader.stringVerify());
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CountRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CountRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CountRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CountRequest();
                if (object.prefix != null)
                    if (typeof object.prefix !== "string" || object.prefix.length)
                        message.prefix = $String(object.prefix);
                if (object.buckets) {
                    if (!$Array.isArray(object.buckets))
                        throw $TypeError(".dnd.v1.CountRequest.buckets: array expected");
                    message.buckets = $Array(object.buckets.length);
                    for (let i = 0; i < object.buckets.length; ++i)
                        message.buckets[i] = object.buckets[i] >>> 0;
                }
                if (object.after != null)
                    message.after = $String(object.after);
                if (object.excludedKeys) {
                    if (!$Array.isArray(object.excludedKeys))
                        throw $TypeError(".dnd.v1.CountRequest.excludedKeys: array expected");
                    message.excludedKeys = $Array(object.excludedKeys.length);
                    for (let i = 0; i < object.excludedKeys.length; ++i)
                        message.excludedKeys[i] = $String(object.excludedKeys[i]);
                }
                if (object.priority != null)
                    message.priority = $String(object.priority);
                return message;
            };

            CountRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.buckets = [];
                    object.excludedKeys = [];
                }
                if (options.defaults)
                    object.prefix = "";
                if (message.prefix != null && $Object.hasOwnProperty.call(message, "prefix"))
                    object.prefix = message.prefix;
                if (message.buckets && message.buckets.length) {
                    object.buckets = $Array(message.buckets.length);
                    for (let j = 0; j < message.buckets.length; ++j)
                        object.buckets[j] = message.buckets[j];
                }
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                if (message.excludedKeys && message.excludedKeys.length) {
                    object.excludedKeys = $Array(message.excludedKeys.length);
                    for (let j = 0; j < message.excludedKeys.length; ++j)
                        object.excludedKeys[j] = message.excludedKeys[j];
                }
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                return object;
            };

            CountRequest.prototype.toJSON = function() {
                return CountRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CountRequest;
        })();

        v1.CountResponse = (function() {

            const CountResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CountResponse.prototype.keyCount = 0;
            CountResponse.prototype.expiringCount = 0;
            CountResponse.prototype.nextCursor = null;
            CountResponse.prototype.status = null;
            CountResponse.prototype.laggingPartitions = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CountResponse.prototype, "_nextCursor", {
                get: $util.oneOfGetter($oneOfFields = ["nextCursor"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CountResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CountResponse.prototype, "_laggingPartitions", {
                get: $util.oneOfGetter($oneOfFields = ["laggingPartitions"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CountResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount") && message.keyCount !== 0)
                    writer.uint32(8).uint32(message.keyCount);
                if (message.expiringCount != null && $Object.hasOwnProperty.call(message, "expiringCount") && message.expiringCount !== 0)
                    writer.uint32(16).uint32(message.expiringCount);
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    writer.uint32(34).string(message.nextCursor);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(42).fork(), _depth + 1).ldelim();
                if (message.laggingPartitions != null && $Object.hasOwnProperty.call(message, "laggingPartitions"))
                    writer.uint32(50).bytes(message.laggingPartitions);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CountResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CountResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.keyCount = value;
                            else
                                delete message.keyCount;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.expiringCount = value;
                            else
                                delete message.expiringCount;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.nextCursor = reader.stringVerify();
                            message._nextCursor = "nextCursor";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.laggingPartitions = reader.bytes();
                            message._laggingPartitions = "laggingPartitions";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CountResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CountResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CountResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CountResponse();
                if (object.keyCount != null)
                    if ($Number(object.keyCount) !== 0)
                        message.keyCount = object.keyCount >>> 0;
                if (object.expiringCount != null)
                    if ($Number(object.expiringCount) !== 0)
                        message.expiringCount = object.expiringCount >>> 0;
                if (object.nextCursor != null)
                    message.nextCursor = $String(object.nextCursor);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.CountResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.laggingPartitions != null)
                    if (typeof object.laggingPartitions === "string")
                        $util.base64.decode(object.laggingPartitions, message.laggingPartitions = $util.newBuffer($util.base64.length(object.laggingPartitions)), 0);
                    else if (object.laggingPartitions.length >= 0)
                        message.laggingPartitions = object.laggingPartitions;
                return message;
            };

            CountResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.keyCount = 0;
                    object.expiringCount = 0;
                }
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount"))
                    object.keyCount = message.keyCount;
                if (message.expiringCount != null && $Object.hasOwnProperty.call(message, "expiringCount"))
                    object.expiringCount = message.expiringCount;
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    object.nextCursor = message.nextCursor;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.laggingPartitions != null && $Object.hasOwnProperty.call(message, "laggingPartitions"))
                    object.laggingPartitions = options.bytes === $String ? $util.base64.encode(message.laggingPartitions, 0, message.laggingPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.laggingPartitions) : message.laggingPartitions;
                return object;
            };

            CountResponse.prototype.toJSON = function() {
                return CountResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CountResponse;
        })();

        v1.PollChangesRequest = (function() {

            const PollChangesRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PollChangesRequest.prototype.epoch = null;
            PollChangesRequest.prototype.afterSequence = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            PollChangesRequest.prototype.subscribedMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PollChangesRequest.prototype, "_epoch", {
                get: $util.oneOfGetter($oneOfFields = ["epoch"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            PollChangesRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
                    writer.uint32(10).string(message.epoch);
                if (message.afterSequence != null && $Object.hasOwnProperty.call(message, "afterSequence") && (typeof message.afterSequence === "object" ? message.afterSequence.low || message.afterSequence.high : message.afterSequence !== 0))
                    writer.uint32(16).uint64(message.afterSequence);
                if (message.subscribedMs != null && $Object.hasOwnProperty.call(message, "subscribedMs") && (typeof message.subscribedMs === "object" ? message.subscribedMs.low || message.subscribedMs.high : message.subscribedMs !== 0))
                    writer.uint32(24).uint64(message.subscribedMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PollChangesRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PollChangesRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.epoch = reader.stringVerify();
                            message._epoch = "epoch";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.afterSequence = value;
                            else
                                delete message.afterSequence;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.subscribedMs = value;
                            else
                                delete message.subscribedMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PollChangesRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PollChangesRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PollChangesRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PollChangesRequest();
                if (object.epoch != null)
                    message.epoch = $String(object.epoch);
                if (object.afterSequence != null)
                    if (typeof object.afterSequence === "object" ? object.afterSequence.low || object.afterSequence.high : $Number(object.afterSequence) !== 0)
                        if ($util.Long)
                            message.afterSequence = $util.Long.fromValue(object.afterSequence, true);
                        else if (typeof object.afterSequence === "string")
                            message.afterSequence = $parseInt(object.afterSequence, 10);
                        else if (typeof object.afterSequence === "number")
                            message.afterSequence = object.afterSequence;
                        else if (typeof object.afterSequence === "object")
                            message.afterSequence = new $util.LongBits(object.afterSequence.low >>> 0, object.afterSequence.high >>> 0).toNumber(true);
                if (object.subscribedMs != null)
                    if (typeof object.subscribedMs === "object" ? object.subscribedMs.low || object.subscribedMs.high : $Number(object.subscribedMs) !== 0)
                        if ($util.Long)
                            message.subscribedMs = $util.Long.fromValue(object.subscribedMs, true);
                        else if (typeof object.subscribedMs === "string")
                            message.subscribedMs = $parseInt(object.subscribedMs, 10);
                        else if (typeof object.subscribedMs === "number")
                            message.subscribedMs = object.subscribedMs;
                        else if (typeof object.subscribedMs === "object")
                            message.subscribedMs = new $util.LongBits(object.subscribedMs.low >>> 0, object.subscribedMs.high >>> 0).toNumber(true);
                return message;
            };

            PollChangesRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.afterSequence = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.afterSequence = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.subscribedMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.subscribedMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
                    object.epoch = message.epoch;
                if (message.afterSequence != null && $Object.hasOwnProperty.call(message, "afterSequence"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.afterSequence = typeof message.afterSequence === "number" ? $BigInt(message.afterSequence) : $util.Long.fromBits(message.afterSequence.low >>> 0, message.afterSequence.high >>> 0, true).toBigInt();
                    else if (typeof message.afterSequence === "number")
                        object.afterSequence = options.longs === $String ? $String(message.afterSequence) : message.afterSequence;
                    else
                        object.afterSequence = options.longs === $String ? $util.Long.prototype.toString.call(message.afterSequence) : options.longs === $Number ? new $util.LongBits(message.afterSequence.low >>> 0, message.afterSequence.high >>> 0).toNumber(true) : message.afterSequence;
                if (message.subscribedMs != null && $Object.hasOwnProperty.call(message, "subscribedMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.subscribedMs = typeof message.subscribedMs === "number" ? $BigInt(message.subscribedMs) : $util.Long.fromBits(message.subscribedMs.low >>> 0, message.subscribedMs.high >>> 0, true).toBigInt();
                    else if (typeof message.subscribedMs === "number")
                        object.subscribedMs = options.longs === $String ? $String(message.subscribedMs) : message.subscribedMs;
                    else
                        object.subscribedMs = options.longs === $String ? $util.Long.prototype.toString.call(message.subscribedMs) : options.longs === $Number ? new $util.LongBits(message.subscribedMs.low >>> 0, message.subscribedMs.high >>> 0).toNumber(true) : message.subscribedMs;
                return object;
            };

            PollChangesRequest.prototype.toJSON = function() {
                return PollChangesRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PollChangesRequest;
        })();

        v1.PollChangesResponse = (function() {

            const PollChangesResponse = function (properties) {
                this.changes = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PollChangesResponse.prototype.epoch = "";
            PollChangesResponse.prototype.sequence = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            PollChangesResponse.prototype.changes = $util.emptyArray;
            PollChangesResponse.prototype.hasGap = false;
            PollChangesResponse.prototype.inSyncPartitions = $util.newBuffer([]);
            PollChangesResponse.prototype.startsEmpty = false;

            PollChangesResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && message.epoch !== "")
                    writer.uint32(10).string(message.epoch);
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && (typeof message.sequence === "object" ? message.sequence.low || message.sequence.high : message.sequence !== 0))
                    writer.uint32(16).uint64(message.sequence);
                if (message.changes != null && message.changes.length)
                    for (let i = 0; i < message.changes.length; ++i)
                        $root.dnd.v1.Change.encode(message.changes[i], writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.hasGap != null && $Object.hasOwnProperty.call(message, "hasGap") && message.hasGap !== false)
                    writer.uint32(32).bool(message.hasGap);
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions") && message.inSyncPartitions.length)
                    writer.uint32(42).bytes(message.inSyncPartitions);
                if (message.startsEmpty != null && $Object.hasOwnProperty.call(message, "startsEmpty") && message.startsEmpty !== false)
                    writer.uint32(48).bool(message.startsEmpty);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PollChangesResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PollChangesResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.epoch = value;
                            else
                                delete message.epoch;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if (!(message.changes && message.changes.length))
                                message.changes = [];
                            message.changes.push($root.dnd.v1.Change.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.hasGap = value;
                            else
                                delete message.hasGap;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.inSyncPartitions = value;
                            else
                                delete message.inSyncPartitions;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.startsEmpty = value;
                            else
                                delete message.startsEmpty;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PollChangesResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PollChangesResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PollChangesResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PollChangesResponse();
                if (object.epoch != null)
                    if (typeof object.epoch !== "string" || object.epoch.length)
                        message.epoch = $String(object.epoch);
                if (object.sequence != null)
                    if (typeof object.sequence === "object" ? object.sequence.low || object.sequence.high : $Number(object.sequence) !== 0)
                        if ($util.Long)
                            message.sequence = $util.Long.fromValue(object.sequence, true);
                        else if (typeof object.sequence === "string")
                            message.sequence = $parseInt(object.sequence, 10);
                        else if (typeof object.sequence === "number")
                            message.sequence = object.sequence;
                        else if (typeof object.sequence === "object")
                            message.sequence = new $util.LongBits(object.sequence.low >>> 0, object.sequence.high >>> 0).toNumber(true);
                if (object.changes) {
                    if (!$Array.isArray(object.changes))
                        throw $TypeError(".dnd.v1.PollChangesResponse.changes: array expected");
                    message.changes = $Array(object.changes.length);
                    for (let i = 0; i < object.changes.length; ++i) {
                        if (!$util.isObject(object.changes[i]))
                            throw $TypeError(".dnd.v1.PollChangesResponse.changes: object expected");
                        message.changes[i] = $root.dnd.v1.Change.fromObject(object.changes[i], _depth + 1);
                    }
                }
                if (object.hasGap != null)
                    if (object.hasGap)
                        message.hasGap = $Boolean(object.hasGap);
                if (object.inSyncPartitions != null)
                    if (object.inSyncPartitions.length)
                        if (typeof object.inSyncPartitions === "string")
                            $util.base64.decode(object.inSyncPartitions, message.inSyncPartitions = $util.newBuffer($util.base64.length(object.inSyncPartitions)), 0);
                        else if (object.inSyncPartitions.length >= 0)
                            message.inSyncPartitions = object.inSyncPartitions;
                if (object.startsEmpty != null)
                    if (object.startsEmpty)
                        message.startsEmpty = $Boolean(object.startsEmpty);
                return message;
            };

            PollChangesResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.changes = [];
                if (options.defaults) {
                    object.epoch = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.sequence = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.sequence = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.hasGap = false;
                    if (options.bytes === $String)
                        object.inSyncPartitions = "";
                    else {
                        object.inSyncPartitions = [];
                        if (options.bytes !== $Array)
                            object.inSyncPartitions = $util.newBuffer(object.inSyncPartitions);
                    }
                    object.startsEmpty = false;
                }
                if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
                    object.epoch = message.epoch;
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.sequence = typeof message.sequence === "number" ? $BigInt(message.sequence) : $util.Long.fromBits(message.sequence.low >>> 0, message.sequence.high >>> 0, true).toBigInt();
                    else if (typeof message.sequence === "number")
                        object.sequence = options.longs === $String ? $String(message.sequence) : message.sequence;
                    else
                        object.sequence = options.longs === $String ? $util.Long.prototype.toString.call(message.sequence) : options.longs === $Number ? new $util.LongBits(message.sequence.low >>> 0, message.sequence.high >>> 0).toNumber(true) : message.sequence;
                if (message.changes && message.changes.length) {
                    object.changes = $Array(message.changes.length);
                    for (let j = 0; j < message.changes.length; ++j)
                        object.changes[j] = $root.dnd.v1.Change.toObject(message.changes[j], options, _depth + 1);
                }
                if (message.hasGap != null && $Object.hasOwnProperty.call(message, "hasGap"))
                    object.hasGap = message.hasGap;
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions"))
                    object.inSyncPartitions = options.bytes === $String ? $util.base64.encode(message.inSyncPartitions, 0, message.inSyncPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.inSyncPartitions) : message.inSyncPartitions;
                if (message.startsEmpty != null && $Object.hasOwnProperty.call(message, "startsEmpty"))
                    object.startsEmpty = message.startsEmpty;
                return object;
            };

            PollChangesResponse.prototype.toJSON = function() {
                return PollChangesResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PollChangesResponse;
        })();

        v1.ChangeType = (function() {
            const valuesById = $Object.create(null), values = $Object.create(valuesById);
            values[valuesById[0] = "CHANGE_TYPE_UNSPECIFIED"] = 0;
            values[valuesById[1] = "CHANGE_TYPE_PUT"] = 1;
            values[valuesById[2] = "CHANGE_TYPE_DELETE"] = 2;
            values[valuesById[3] = "CHANGE_TYPE_EXPIRE"] = 3;
            return values;
        })();

        v1.Change = (function() {

            const Change = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Change.prototype.key = "";
            Change.prototype.version = "";
            Change.prototype.contentType = "";
            Change.prototype.size = 0;
            Change.prototype.expiresAt = null;
            Change.prototype.type = 0;
            Change.prototype.value = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Change.prototype, "_expiresAt", {
                get: $util.oneOfGetter($oneOfFields = ["expiresAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Change.prototype, "_value", {
                get: $util.oneOfGetter($oneOfFields = ["value"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Change.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType") && message.contentType !== "")
                    writer.uint32(26).string(message.contentType);
                if (message.size != null && $Object.hasOwnProperty.call(message, "size") && message.size !== 0)
                    writer.uint32(32).uint32(message.size);
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    writer.uint32(40).uint64(message.expiresAt);
                if (message.type != null && $Object.hasOwnProperty.call(message, "type") && message.type !== 0)
                    writer.uint32(48).int32(message.type);
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    writer.uint32(58).bytes(message.value);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Change.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Change();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.contentType = value;
                            else
                                delete message.contentType;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.size = value;
                            else
                                delete message.size;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.expiresAt = reader.uint64();
                            message._expiresAt = "expiresAt";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.int32())
                                message.type = value;
                            else
                                delete message.type;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            message.value = reader.bytes();
                            message._value = "value";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Change.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Change)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Change: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Change();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.contentType != null)
                    if (typeof object.contentType !== "string" || object.contentType.length)
                        message.contentType = $String(object.contentType);
                if (object.size != null)
                    if ($Number(object.size) !== 0)
                        message.size = object.size >>> 0;
                if (object.expiresAt != null)
                    if ($util.Long)
                        message.expiresAt = $util.Long.fromValue(object.expiresAt, true);
                    else if (typeof object.expiresAt === "string")
                        message.expiresAt = $parseInt(object.expiresAt, 10);
                    else if (typeof object.expiresAt === "number")
                        message.expiresAt = object.expiresAt;
                    else if (typeof object.expiresAt === "object")
                        message.expiresAt = new $util.LongBits(object.expiresAt.low >>> 0, object.expiresAt.high >>> 0).toNumber(true);
                if (object.type !== 0 && (typeof object.type !== "string" || $root.dnd.v1.ChangeType[object.type] !== 0))
                    switch (object.type) {
                    case "CHANGE_TYPE_UNSPECIFIED":
                    case 0:
                        message.type = 0;
                        break;
                    case "CHANGE_TYPE_PUT":
                    case 1:
                        message.type = 1;
                        break;
                    case "CHANGE_TYPE_DELETE":
                    case 2:
                        message.type = 2;
                        break;
                    case "CHANGE_TYPE_EXPIRE":
                    case 3:
                        message.type = 3;
                        break;
                    default:
                        if (typeof object.type === "number" && (object.type | 0) === object.type)
                            message.type = object.type;
                    }
                if (object.value != null)
                    if (typeof object.value === "string")
                        $util.base64.decode(object.value, message.value = $util.newBuffer($util.base64.length(object.value)), 0);
                    else if (object.value.length >= 0)
                        message.value = object.value;
                return message;
            };

            Change.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.version = "";
                    object.contentType = "";
                    object.size = 0;
                    object.type = options.enums === $String ? "CHANGE_TYPE_UNSPECIFIED" : 0;
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    object.contentType = message.contentType;
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    object.size = message.size;
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
                    else if (typeof message.expiresAt === "number")
                        object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
                    else
                        object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
                if (message.type != null && $Object.hasOwnProperty.call(message, "type"))
                    object.type = options.enums === $String ? $root.dnd.v1.ChangeType[message.type] === $undefined ? message.type : $root.dnd.v1.ChangeType[message.type] : message.type;
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    object.value = options.bytes === $String ? $util.base64.encode(message.value, 0, message.value.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.value) : message.value;
                return object;
            };

            Change.prototype.toJSON = function() {
                return Change.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Change;
        })();

        v1.PaxosRequest = (function() {

            const PaxosRequest = function (properties) {
                this.messages = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PaxosRequest.prototype.messages = $util.emptyArray;
            PaxosRequest.prototype.repairedAt = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PaxosRequest.prototype, "_repairedAt", {
                get: $util.oneOfGetter($oneOfFields = ["repairedAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            PaxosRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.messages != null && message.messages.length)
                    for (let i = 0; i < message.messages.length; ++i)
                        $root.dnd.v1.PaxosMessage.encode(message.messages[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    writer.uint32(16).uint64(message.repairedAt);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PaxosRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PaxosRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.messages && message.messages.length))
                                message.messages = [];
                            message.messages.push($root.dnd.v1.PaxosMessage.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            message.repairedAt = reader.uint64();
                            message._repairedAt = "repairedAt";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PaxosRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PaxosRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PaxosRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PaxosRequest();
                if (object.messages) {
                    if (!$Array.isArray(object.messages))
                        throw $TypeError(".dnd.v1.PaxosRequest.messages: array expected");
                    message.messages = $Array(object.messages.length);
                    for (let i = 0; i < object.messages.length; ++i) {
                        if (!$util.isObject(object.messages[i]))
                            throw $TypeError(".dnd.v1.PaxosRequest.messages: object expected");
                        message.messages[i] = $root.dnd.v1.PaxosMessage.fromObject(object.messages[i], _depth + 1);
                    }
                }
                if (object.repairedAt != null)
                    if ($util.Long)
                        message.repairedAt = $util.Long.fromValue(object.repairedAt, true);
                    else if (typeof object.repairedAt === "string")
                        message.repairedAt = $parseInt(object.repairedAt, 10);
                    else if (typeof object.repairedAt === "number")
                        message.repairedAt = object.repairedAt;
                    else if (typeof object.repairedAt === "object")
                        message.repairedAt = new $util.LongBits(object.repairedAt.low >>> 0, object.repairedAt.high >>> 0).toNumber(true);
                return message;
            };

            PaxosRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.messages = [];
                if (message.messages && message.messages.length) {
                    object.messages = $Array(message.messages.length);
                    for (let j = 0; j < message.messages.length; ++j)
                        object.messages[j] = $root.dnd.v1.PaxosMessage.toObject(message.messages[j], options, _depth + 1);
                }
                if (message.repairedAt != null && $Object.hasOwnProperty.call(message, "repairedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.repairedAt = typeof message.repairedAt === "number" ? $BigInt(message.repairedAt) : $util.Long.fromBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.repairedAt === "number")
                        object.repairedAt = options.longs === $String ? $String(message.repairedAt) : message.repairedAt;
                    else
                        object.repairedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.repairedAt) : options.longs === $Number ? new $util.LongBits(message.repairedAt.low >>> 0, message.repairedAt.high >>> 0).toNumber(true) : message.repairedAt;
                return object;
            };

            PaxosRequest.prototype.toJSON = function() {
                return PaxosRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PaxosRequest;
        })();

        v1.PaxosResponse = (function() {

            const PaxosResponse = function (properties) {
                this.votes = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PaxosResponse.prototype.votes = $util.emptyArray;
            PaxosResponse.prototype.status = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PaxosResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            PaxosResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.votes != null && message.votes.length)
                    for (let i = 0; i < message.votes.length; ++i)
                        $root.dnd.v1.Vote.encode(message.votes[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PaxosResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PaxosResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.votes && message.votes.length))
                                message.votes = [];
                            message.votes.push($root.dnd.v1.Vote.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PaxosResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PaxosResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PaxosResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PaxosResponse();
                if (object.votes) {
                    if (!$Array.isArray(object.votes))
                        throw $TypeError(".dnd.v1.PaxosResponse.votes: array expected");
                    message.votes = $Array(object.votes.length);
                    for (let i = 0; i < object.votes.length; ++i) {
                        if (!$util.isObject(object.votes[i]))
                            throw $TypeError(".dnd.v1.PaxosResponse.votes: object expected");
                        message.votes[i] = $root.dnd.v1.Vote.fromObject(object.votes[i], _depth + 1);
                    }
                }
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.PaxosResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                return message;
            };

            PaxosResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.votes = [];
                if (message.votes && message.votes.length) {
                    object.votes = $Array(message.votes.length);
                    for (let j = 0; j < message.votes.length; ++j)
                        object.votes[j] = $root.dnd.v1.Vote.toObject(message.votes[j], options, _depth + 1);
                }
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                return object;
            };

            PaxosResponse.prototype.toJSON = function() {
                return PaxosResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PaxosResponse;
        })();

        v1.PaxosMessage = (function() {

            const PaxosMessage = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PaxosMessage.prototype.key = "";
            PaxosMessage.prototype.ballot = "";
            PaxosMessage.prototype.proposal = null;
            PaxosMessage.prototype.knownVersion = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PaxosMessage.prototype, "_proposal", {
                get: $util.oneOfGetter($oneOfFields = ["proposal"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PaxosMessage.prototype, "_knownVersion", {
                get: $util.oneOfGetter($oneOfFields = ["knownVersion"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            PaxosMessage.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.ballot != null && $Object.hasOwnProperty.call(message, "ballot") && message.ballot !== "")
                    writer.uint32(18).string(message.ballot);
                if (message.proposal != null && $Object.hasOwnProperty.call(message, "proposal"))
                    $root.dnd.v1.Proposal.encode(message.proposal, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.knownVersion != null && $Object.hasOwnProperty.call(message, "knownVersion"))
                    writer.uint32(34).string(message.knownVersion);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PaxosMessage.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PaxosMessage();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.ballot = value;
                            else
                                delete message.ballot;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.proposal = $root.dnd.v1.Proposal.decode(reader, reader.size(), $undefined, _depth + 1, message.proposal);
                            message._proposal = "proposal";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.knownVersion = reader.stringVerify();
                            message._knownVersion = "knownVersion";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PaxosMessage.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PaxosMessage)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PaxosMessage: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PaxosMessage();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.ballot != null)
                    if (typeof object.ballot !== "string" || object.ballot.length)
                        message.ballot = $String(object.ballot);
                if (object.proposal != null) {
                    if (!$util.isObject(object.proposal))
                        throw $TypeError(".dnd.v1.PaxosMessage.proposal: object expected");
                    message.proposal = $root.dnd.v1.Proposal.fromObject(object.proposal, _depth + 1);
                }
                if (object.knownVersion != null)
                    message.knownVersion = $String(object.knownVersion);
                return message;
            };

            PaxosMessage.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.ballot = "";
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.ballot != null && $Object.hasOwnProperty.call(message, "ballot"))
                    object.ballot = message.ballot;
                if (message.proposal != null && $Object.hasOwnProperty.call(message, "proposal"))
                    object.proposal = $root.dnd.v1.Proposal.toObject(message.proposal, options, _depth + 1);
                if (message.knownVersion != null && $Object.hasOwnProperty.call(message, "knownVersion"))
                    object.knownVersion = message.knownVersion;
                return object;
            };

            PaxosMessage.prototype.toJSON = function() {
                return PaxosMessage.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PaxosMessage;
        })();

        v1.Proposal = (function() {

            const Proposal = function (properties) {
                this.attempts = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Proposal.prototype.entry = null;
            Proposal.prototype.attempts = $util.emptyArray;
            Proposal.prototype.hasStoredBase = null;
            Proposal.prototype.receipts = null;
            Proposal.prototype.lock = null;
            Proposal.prototype.unlockedVersion = null;
            Proposal.prototype.decision = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_entry", {
                get: $util.oneOfGetter($oneOfFields = ["entry"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_hasStoredBase", {
                get: $util.oneOfGetter($oneOfFields = ["hasStoredBase"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_receipts", {
                get: $util.oneOfGetter($oneOfFields = ["receipts"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_lock", {
                get: $util.oneOfGetter($oneOfFields = ["lock"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_unlockedVersion", {
                get: $util.oneOfGetter($oneOfFields = ["unlockedVersion"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Proposal.prototype, "_decision", {
                get: $util.oneOfGetter($oneOfFields = ["decision"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Proposal.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    $root.dnd.v1.Entry.encode(message.entry, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.attempts != null && message.attempts.length)
                    for (let i = 0; i < message.attempts.length; ++i)
                        $root.dnd.v1.Attempt.encode(message.attempts[i], writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.hasStoredBase != null && $Object.hasOwnProperty.call(message, "hasStoredBase"))
                    writer.uint32(24).bool(message.hasStoredBase);
                if (message.receipts != null && $Object.hasOwnProperty.call(message, "receipts"))
                    writer.uint32(34).bytes(message.receipts);
                if (message.lock != null && $Object.hasOwnProperty.call(message, "lock"))
                    $root.dnd.v1.Lock.encode(message.lock, writer.uint32(42).fork(), _depth + 1).ldelim();
                if (message.unlockedVersion != null && $Object.hasOwnProperty.call(message, "unlockedVersion"))
                    writer.uint32(50).string(message.unlockedVersion);
                if (message.decision != null && $Object.hasOwnProperty.call(message, "decision"))
                    writer.uint32(58).bytes(message.decision);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Proposal.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Proposal();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.entry = $root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1, message.entry);
                            message._entry = "entry";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if (!(message.attempts && message.attempts.length))
                                message.attempts = [];
                            message.attempts.push($root.dnd.v1.Attempt.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            message.hasStoredBase = reader.bool();
                            message._hasStoredBase = "hasStoredBase";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.receipts = reader.bytes();
                            message._receipts = "receipts";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            message.lock = $root.dnd.v1.Lock.decode(reader, reader.size(), $undefined, _depth + 1, message.lock);
                            message._lock = "lock";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.unlockedVersion = reader.stringVerify();
                            message._unlockedVersion = "unlockedVersion";
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            message.decision = reader.bytes();
                            message._decision = "decision";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Proposal.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Proposal)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Proposal: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Proposal();
                if (object.entry != null) {
                    if (!$util.isObject(object.entry))
                        throw $TypeError(".dnd.v1.Proposal.entry: object expected");
                    message.entry = $root.dnd.v1.Entry.fromObject(object.entry, _depth + 1);
                }
                if (object.attempts) {
                    if (!$Array.isArray(object.attempts))
                        throw $TypeError(".dnd.v1.Proposal.attempts: array expected");
                    message.attempts = $Array(object.attempts.length);
                    for (let i = 0; i < object.attempts.length; ++i) {
                        if (!$util.isObject(object.attempts[i]))
                            throw $TypeError(".dnd.v1.Proposal.attempts: object expected");
                        message.attempts[i] = $root.dnd.v1.Attempt.fromObject(object.attempts[i], _depth + 1);
                    }
                }
                if (object.hasStoredBase != null)
                    message.hasStoredBase = $Boolean(object.hasStoredBase);
                if (object.receipts != null)
                    if (typeof object.receipts === "string")
                        $util.base64.decode(object.receipts, message.receipts = $util.newBuffer($util.base64.length(object.receipts)), 0);
                    else if (object.receipts.length >= 0)
                        message.receipts = object.receipts;
                if (object.lock != null) {
                    if (!$util.isObject(object.lock))
                        throw $TypeError(".dnd.v1.Proposal.lock: object expected");
                    message.lock = $root.dnd.v1.Lock.fromObject(object.lock, _depth + 1);
                }
                if (object.unlockedVersion != null)
                    message.unlockedVersion = $String(object.unlockedVersion);
                if (object.decision != null)
                    if (typeof object.decision === "string")
                        $util.base64.decode(object.decision, message.decision = $util.newBuffer($util.base64.length(object.decision)), 0);
                    else if (object.decision.length >= 0)
                        message.decision = object.decision;
                return message;
            };

            Proposal.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.attempts = [];
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    object.entry = $root.dnd.v1.Entry.toObject(message.entry, options, _depth + 1);
                if (message.attempts && message.attempts.length) {
                    object.attempts = $Array(message.attempts.length);
                    for (let j = 0; j < message.attempts.length; ++j)
                        object.attempts[j] = $root.dnd.v1.Attempt.toObject(message.attempts[j], options, _depth + 1);
                }
                if (message.hasStoredBase != null && $Object.hasOwnProperty.call(message, "hasStoredBase"))
                    object.hasStoredBase = message.hasStoredBase;
                if (message.receipts != null && $Object.hasOwnProperty.call(message, "receipts"))
                    object.receipts = options.bytes === $String ? $util.base64.encode(message.receipts, 0, message.receipts.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.receipts) : message.receipts;
                if (message.lock != null && $Object.hasOwnProperty.call(message, "lock"))
                    object.lock = $root.dnd.v1.Lock.toObject(message.lock, options, _depth + 1);
                if (message.unlockedVersion != null && $Object.hasOwnProperty.call(message, "unlockedVersion"))
                    object.unlockedVersion = message.unlockedVersion;
                if (message.decision != null && $Object.hasOwnProperty.call(message, "decision"))
                    object.decision = options.bytes === $String ? $util.base64.encode(message.decision, 0, message.decision.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.decision) : message.decision;
                return object;
            };

            Proposal.prototype.toJSON = function() {
                return Proposal.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Proposal;
        })();

        v1.Lock = (function() {

            const Lock = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Lock.prototype.record = "";
            Lock.prototype.base = "";
            Lock.prototype.patienceMs = 0;
            Lock.prototype.coordinatorId = null;
            Lock.prototype.silenceMs = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Lock.prototype, "_coordinatorId", {
                get: $util.oneOfGetter($oneOfFields = ["coordinatorId"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Lock.prototype, "_silenceMs", {
                get: $util.oneOfGetter($oneOfFields = ["silenceMs"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Lock.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.record != null && $Object.hasOwnProperty.call(message, "record") && message.record !== "")
                    writer.uint32(10).string(message.record);
                if (message.base != null && $Object.hasOwnProperty.call(message, "base") && message.base !== "")
                    writer.uint32(18).string(message.base);
                if (message.patienceMs != null && $Object.hasOwnProperty.call(message, "patienceMs") && message.patienceMs !== 0)
                    writer.uint32(24).uint32(message.patienceMs);
                if (message.coordinatorId != null && $Object.hasOwnProperty.call(message, "coordinatorId"))
                    writer.uint32(34).string(message.coordinatorId);
                if (message.silenceMs != null && $Object.hasOwnProperty.call(message, "silenceMs"))
                    writer.uint32(40).uint32(message.silenceMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Lock.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Lock();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.record = value;
                            else
                                delete message.record;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.base = value;
                            else
                                delete message.base;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.patienceMs = value;
                            else
                                delete message.patienceMs;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.coordinatorId = reader.stringVerify();
                            message._coordinatorId = "coordinatorId";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.silenceMs = reader.uint32();
                            message._silenceMs = "silenceMs";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Lock.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Lock)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Lock: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Lock();
                if (object.record != null)
                    if (typeof object.record !== "string" || object.record.length)
                        message.record = $String(object.record);
                if (object.base != null)
                    if (typeof object.base !== "string" || object.base.length)
                        message.base = $String(object.base);
                if (object.patienceMs != null)
                    if ($Number(object.patienceMs) !== 0)
                        message.patienceMs = object.patienceMs >>> 0;
                if (object.coordinatorId != null)
                    message.coordinatorId = $String(object.coordinatorId);
                if (object.silenceMs != null)
                    message.silenceMs = object.silenceMs >>> 0;
                return message;
            };

            Lock.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.record = "";
                    object.base = "";
                    object.patienceMs = 0;
                }
                if (message.record != null && $Object.hasOwnProperty.call(message, "record"))
                    object.record = message.record;
                if (message.base != null && $Object.hasOwnProperty.call(message, "base"))
                    object.base = message.base;
                if (message.patienceMs != null && $Object.hasOwnProperty.call(message, "patienceMs"))
                    object.patienceMs = message.patienceMs;
                if (message.coordinatorId != null && $Object.hasOwnProperty.call(message, "coordinatorId"))
                    object.coordinatorId = message.coordinatorId;
                if (message.silenceMs != null && $Object.hasOwnProperty.call(message, "silenceMs"))
                    object.silenceMs = message.silenceMs;
                return object;
            };

            Lock.prototype.toJSON = function() {
                return Lock.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Lock;
        })();

        v1.ProbeTransactionRequest = (function() {

            const ProbeTransactionRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ProbeTransactionRequest.prototype.record = "";

            ProbeTransactionRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.record != null && $Object.hasOwnProperty.call(message, "record") && message.record !== "")
                    writer.uint32(10).string(message.record);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ProbeTransactionRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ProbeTransactionRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.record = value;
                            else
                                delete message.record;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ProbeTransactionRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ProbeTransactionRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ProbeTransactionRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ProbeTransactionRequest();
                if (object.record != null)
                    if (typeof object.record !== "string" || object.record.length)
                        message.record = $String(object.record);
                return message;
            };

            ProbeTransactionRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.record = "";
                if (message.record != null && $Object.hasOwnProperty.call(message, "record"))
                    object.record = message.record;
                return object;
            };

            ProbeTransactionRequest.prototype.toJSON = function() {
                return ProbeTransactionRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ProbeTransactionRequest;
        })();

        v1.ProbeTransactionResponse = (function() {

            const ProbeTransactionResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ProbeTransactionResponse.prototype.isRunning = false;

            ProbeTransactionResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.isRunning != null && $Object.hasOwnProperty.call(message, "isRunning") && message.isRunning !== false)
                    writer.uint32(8).bool(message.isRunning);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ProbeTransactionResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ProbeTransactionResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isRunning = value;
                            else
                                delete message.isRunning;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ProbeTransactionResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ProbeTransactionResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ProbeTransactionResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ProbeTransactionResponse();
                if (object.isRunning != null)
                    if (object.isRunning)
                        message.isRunning = $Boolean(object.isRunning);
                return message;
            };

            ProbeTransactionResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.isRunning = false;
                if (message.isRunning != null && $Object.hasOwnProperty.call(message, "isRunning"))
                    object.isRunning = message.isRunning;
                return object;
            };

            ProbeTransactionResponse.prototype.toJSON = function() {
                return ProbeTransactionResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ProbeTransactionResponse;
        })();

        v1.KeyLock = (function() {

            const KeyLock = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            KeyLock.prototype.key = "";
            KeyLock.prototype.lock = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(KeyLock.prototype, "_lock", {
                get: $util.oneOfGetter($oneOfFields = ["lock"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            KeyLock.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.lock != null && $Object.hasOwnProperty.call(message, "lock"))
                    $root.dnd.v1.Lock.encode(message.lock, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            KeyLock.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.KeyLock();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.lock = $root.dnd.v1.Lock.decode(reader, reader.size(), $undefined, _depth + 1, message.lock);
                            message._lock = "lock";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            KeyLock.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.KeyLock)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.KeyLock: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.KeyLock();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.lock != null) {
                    if (!$util.isObject(object.lock))
                        throw $TypeError(".dnd.v1.KeyLock.lock: object expected");
                    message.lock = $root.dnd.v1.Lock.fromObject(object.lock, _depth + 1);
                }
                return message;
            };

            KeyLock.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.key = "";
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.lock != null && $Object.hasOwnProperty.call(message, "lock"))
                    object.lock = $root.dnd.v1.Lock.toObject(message.lock, options, _depth + 1);
                return object;
            };

            KeyLock.prototype.toJSON = function() {
                return KeyLock.toObject(this, $protobuf.util.toJSONOptions);
            };

            return KeyLock;
        })();

        v1.Decision = (function() {

            const Decision = function (properties) {
                this.keys = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Decision.prototype.keys = $util.emptyArray;
            Decision.prototype.shrunkAt = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Decision.prototype, "_shrunkAt", {
                get: $util.oneOfGetter($oneOfFields = ["shrunkAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Decision.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.keys != null && message.keys.length)
                    for (let i = 0; i < message.keys.length; ++i)
                        $root.dnd.v1.KeyDecision.encode(message.keys[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.shrunkAt != null && $Object.hasOwnProperty.call(message, "shrunkAt"))
                    writer.uint32(16).uint64(message.shrunkAt);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Decision.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Decision();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.keys && message.keys.length))
                                message.keys = [];
                            message.keys.push($root.dnd.v1.KeyDecision.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            message.shrunkAt = reader.uint64();
                            message._shrunkAt = "shrunkAt";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Decision.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Decision)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Decision: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Decision();
                if (object.keys) {
                    if (!$Array.isArray(object.keys))
                        throw $TypeError(".dnd.v1.Decision.keys: array expected");
                    message.keys = $Array(object.keys.length);
                    for (let i = 0; i < object.keys.length; ++i) {
                        if (!$util.isObject(object.keys[i]))
                            throw $TypeError(".dnd.v1.Decision.keys: object expected");
                        message.keys[i] = $root.dnd.v1.KeyDecision.fromObject(object.keys[i], _depth + 1);
                    }
                }
                if (object.shrunkAt != null)
                    if ($util.Long)
                        message.shrunkAt = $util.Long.fromValue(object.shrunkAt, true);
                    else if (typeof object.shrunkAt === "string")
                        message.shrunkAt = $parseInt(object.shrunkAt, 10);
                    else if (typeof object.shrunkAt === "number")
                        message.shrunkAt = object.shrunkAt;
                    else if (typeof object.shrunkAt === "object")
                        message.shrunkAt = new $util.LongBits(object.shrunkAt.low >>> 0, object.shrunkAt.high >>> 0).toNumber(true);
                return message;
            };

            Decision.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.keys = [];
                if (message.keys && message.keys.length) {
                    object.keys = $Array(message.keys.length);
                    for (let j = 0; j < message.keys.length; ++j)
                        object.keys[j] = $root.dnd.v1.KeyDecision.toObject(message.keys[j], options, _depth + 1);
                }
                if (message.shrunkAt != null && $Object.hasOwnProperty.call(message, "shrunkAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.shrunkAt = typeof message.shrunkAt === "number" ? $BigInt(message.shrunkAt) : $util.Long.fromBits(message.shrunkAt.low >>> 0, message.shrunkAt.high >>> 0, true).toBigInt();
                    else if (typeof message.shrunkAt === "number")
                        object.shrunkAt = options.longs === $String ? $String(message.shrunkAt) : message.shrunkAt;
                    else
                        object.shrunkAt = options.longs === $String ? $util.Long.prototype.toString.call(message.shrunkAt) : options.longs === $Number ? new $util.LongBits(message.shrunkAt.low >>> 0, message.shrunkAt.high >>> 0).toNumber(true) : message.shrunkAt;
                return object;
            };

            Decision.prototype.toJSON = function() {
                return Decision.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Decision;
        })();

        v1.KeyDecision = (function() {

            const KeyDecision = function (properties) {
                this.receipts = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            KeyDecision.prototype.key = "";
            KeyDecision.prototype.entry = null;
            KeyDecision.prototype.receipts = $util.emptyArray;
            KeyDecision.prototype.readVersion = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(KeyDecision.prototype, "_entry", {
                get: $util.oneOfGetter($oneOfFields = ["entry"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(KeyDecision.prototype, "_readVersion", {
                get: $util.oneOfGetter($oneOfFields = ["readVersion"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            KeyDecision.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    $root.dnd.v1.Entry.encode(message.entry, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.receipts != null && message.receipts.length)
                    for (let i = 0; i < message.receipts.length; ++i)
                        $root.dnd.v1.Receipt.encode(message.receipts[i], writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.readVersion != null && $Object.hasOwnProperty.call(message, "readVersion"))
                    writer.uint32(34).string(message.readVersion);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            KeyDecision.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.KeyDecision();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.entry = $root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1, message.entry);
                            message._entry = "entry";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if (!(message.receipts && message.receipts.length))
                                message.receipts = [];
                            message.receipts.push($root.dnd.v1.Receipt.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.readVersion = reader.stringVerify();
                            message._readVersion = "readVersion";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            KeyDecision.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.KeyDecision)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.KeyDecision: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.KeyDecision();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.entry != null) {
                    if (!$util.isObject(object.entry))
                        throw $TypeError(".dnd.v1.KeyDecision.entry: object expected");
                    message.entry = $root.dnd.v1.Entry.fromObject(object.entry, _depth + 1);
                }
                if (object.receipts) {
                    if (!$Array.isArray(object.receipts))
                        throw $TypeError(".dnd.v1.KeyDecision.receipts: array expected");
                    message.receipts = $Array(object.receipts.length);
                    for (let i = 0; i < object.receipts.length; ++i) {
                        if (!$util.isObject(object.receipts[i]))
                            throw $TypeError(".dnd.v1.KeyDecision.receipts: object expected");
                        message.receipts[i] = $root.dnd.v1.Receipt.fromObject(object.receipts[i], _depth + 1);
                    }
                }
                if (object.readVersion != null)
                    message.readVersion = $String(object.readVersion);
                return message;
            };

            KeyDecision.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.receipts = [];
                if (options.defaults)
                    object.key = "";
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    object.entry = $root.dnd.v1.Entry.toObject(message.entry, options, _depth + 1);
                if (message.receipts && message.receipts.length) {
                    object.receipts = $Array(message.receipts.length);
                    for (let j = 0; j < message.receipts.length; ++j)
                        object.receipts[j] = $root.dnd.v1.Receipt.toObject(message.receipts[j], options, _depth + 1);
                }
                if (message.readVersion != null && $Object.hasOwnProperty.call(message, "readVersion"))
                    object.readVersion = message.readVersion;
                return object;
            };

            KeyDecision.prototype.toJSON = function() {
                return KeyDecision.toObject(this, $protobuf.util.toJSONOptions);
            };

            return KeyDecision;
        })();

        v1.JournalPage = (function() {

            const JournalPage = function (properties) {
                this.decisions = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            JournalPage.prototype.decisions = $util.emptyArray;
            JournalPage.prototype.copiedAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            JournalPage.prototype.gapUntil = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            JournalPage.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.decisions != null && message.decisions.length)
                    for (let i = 0; i < message.decisions.length; ++i)
                        $root.dnd.v1.Decision.encode(message.decisions[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.copiedAt != null && $Object.hasOwnProperty.call(message, "copiedAt") && (typeof message.copiedAt === "object" ? message.copiedAt.low || message.copiedAt.high : message.copiedAt !== 0))
                    writer.uint32(16).uint64(message.copiedAt);
                if (message.gapUntil != null && $Object.hasOwnProperty.call(message, "gapUntil") && (typeof message.gapUntil === "object" ? message.gapUntil.low || message.gapUntil.high : message.gapUntil !== 0))
                    writer.uint32(24).uint64(message.gapUntil);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            JournalPage.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.JournalPage();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.decisions && message.decisions.length))
                                message.decisions = [];
                            message.decisions.push($root.dnd.v1.Decision.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.copiedAt = value;
                            else
                                delete message.copiedAt;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.gapUntil = value;
                            else
                                delete message.gapUntil;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            JournalPage.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.JournalPage)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.JournalPage: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.JournalPage();
                if (object.decisions) {
                    if (!$Array.isArray(object.decisions))
                        throw $TypeError(".dnd.v1.JournalPage.decisions: array expected");
                    message.decisions = $Array(object.decisions.length);
                    for (let i = 0; i < object.decisions.length; ++i) {
                        if (!$util.isObject(object.decisions[i]))
                            throw $TypeError(".dnd.v1.JournalPage.decisions: object expected");
                        message.decisions[i] = $root.dnd.v1.Decision.fromObject(object.decisions[i], _depth + 1);
                    }
                }
                if (object.copiedAt != null)
                    if (typeof object.copiedAt === "object" ? object.copiedAt.low || object.copiedAt.high : $Number(object.copiedAt) !== 0)
                        if ($util.Long)
                            message.copiedAt = $util.Long.fromValue(object.copiedAt, true);
                        else if (typeof object.copiedAt === "string")
                            message.copiedAt = $parseInt(object.copiedAt, 10);
                        else if (typeof object.copiedAt === "number")
                            message.copiedAt = object.copiedAt;
                        else if (typeof object.copiedAt === "object")
                            message.copiedAt = new $util.LongBits(object.copiedAt.low >>> 0, object.copiedAt.high >>> 0).toNumber(true);
                if (object.gapUntil != null)
                    if (typeof object.gapUntil === "object" ? object.gapUntil.low || object.gapUntil.high : $Number(object.gapUntil) !== 0)
                        if ($util.Long)
                            message.gapUntil = $util.Long.fromValue(object.gapUntil, true);
                        else if (typeof object.gapUntil === "string")
                            message.gapUntil = $parseInt(object.gapUntil, 10);
                        else if (typeof object.gapUntil === "number")
                            message.gapUntil = object.gapUntil;
                        else if (typeof object.gapUntil === "object")
                            message.gapUntil = new $util.LongBits(object.gapUntil.low >>> 0, object.gapUntil.high >>> 0).toNumber(true);
                return message;
            };

            JournalPage.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.decisions = [];
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.copiedAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.copiedAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.gapUntil = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.gapUntil = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.decisions && message.decisions.length) {
                    object.decisions = $Array(message.decisions.length);
                    for (let j = 0; j < message.decisions.length; ++j)
                        object.decisions[j] = $root.dnd.v1.Decision.toObject(message.decisions[j], options, _depth + 1);
                }
                if (message.copiedAt != null && $Object.hasOwnProperty.call(message, "copiedAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.copiedAt = typeof message.copiedAt === "number" ? $BigInt(message.copiedAt) : $util.Long.fromBits(message.copiedAt.low >>> 0, message.copiedAt.high >>> 0, true).toBigInt();
                    else if (typeof message.copiedAt === "number")
                        object.copiedAt = options.longs === $String ? $String(message.copiedAt) : message.copiedAt;
                    else
                        object.copiedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.copiedAt) : options.longs === $Number ? new $util.LongBits(message.copiedAt.low >>> 0, message.copiedAt.high >>> 0).toNumber(true) : message.copiedAt;
                if (message.gapUntil != null && $Object.hasOwnProperty.call(message, "gapUntil"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.gapUntil = typeof message.gapUntil === "number" ? $BigInt(message.gapUntil) : $util.Long.fromBits(message.gapUntil.low >>> 0, message.gapUntil.high >>> 0, true).toBigInt();
                    else if (typeof message.gapUntil === "number")
                        object.gapUntil = options.longs === $String ? $String(message.gapUntil) : message.gapUntil;
                    else
                        object.gapUntil = options.longs === $String ? $util.Long.prototype.toString.call(message.gapUntil) : options.longs === $Number ? new $util.LongBits(message.gapUntil.low >>> 0, message.gapUntil.high >>> 0).toNumber(true) : message.gapUntil;
                return object;
            };

            JournalPage.prototype.toJSON = function() {
                return JournalPage.toObject(this, $protobuf.util.toJSONOptions);
            };

            return JournalPage;
        })();

        v1.Receipts = (function() {

            const Receipts = function (properties) {
                this.receipts = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Receipts.prototype.receipts = $util.emptyArray;
            Receipts.prototype.watermark = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            Receipts.prototype.unmarkedWatermark = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            Receipts.prototype.traces = $util.newBuffer([]);
            Receipts.prototype.traceWatermark = null;
            Receipts.prototype.compressedReceipts = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Receipts.prototype, "_traceWatermark", {
                get: $util.oneOfGetter($oneOfFields = ["traceWatermark"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Receipts.prototype, "_compressedReceipts", {
                get: $util.oneOfGetter($oneOfFields = ["compressedReceipts"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Receipts.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.receipts != null && message.receipts.length)
                    for (let i = 0; i < message.receipts.length; ++i)
                        $root.dnd.v1.Receipt.encode(message.receipts[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.watermark != null && $Object.hasOwnProperty.call(message, "watermark") && (typeof message.watermark === "object" ? message.watermark.low || message.watermark.high : message.watermark !== 0))
                    writer.uint32(16).uint64(message.watermark);
                if (message.unmarkedWatermark != null && $Object.hasOwnProperty.call(message, "unmarkedWatermark") && (typeof message.unmarkedWatermark === "object" ? message.unmarkedWatermark.low || message.unmarkedWatermark.high : message.unmarkedWatermark !== 0))
                    writer.uint32(24).uint64(message.unmarkedWatermark);
                if (message.traces != null && $Object.hasOwnProperty.call(message, "traces") && message.traces.length)
                    writer.uint32(34).bytes(message.traces);
                if (message.traceWatermark != null && $Object.hasOwnProperty.call(message, "traceWatermark"))
                    writer.uint32(40).uint64(message.traceWatermark);
                if (message.compressedReceipts != null && $Object.hasOwnProperty.call(message, "compressedReceipts"))
                    writer.uint32(50).bytes(message.compressedReceipts);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Receipts.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Receipts();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.receipts && message.receipts.length))
                                message.receipts = [];
                            message.receipts.push($root.dnd.v1.Receipt.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.watermark = value;
                            else
                                delete message.watermark;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.unmarkedWatermark = value;
                            else
                                delete message.unmarkedWatermark;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.traces = value;
                            else
                                delete message.traces;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.traceWatermark = reader.uint64();
                            message._traceWatermark = "traceWatermark";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            message.compressedReceipts = reader.bytes();
                            message._compressedReceipts = "compressedReceipts";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Receipts.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Receipts)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Receipts: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Receipts();
                if (object.receipts) {
                    if (!$Array.isArray(object.receipts))
                        throw $TypeError(".dnd.v1.Receipts.receipts: array expected");
                    message.receipts = $Array(object.receipts.length);
                    for (let i = 0; i < object.receipts.length; ++i) {
                        if (!$util.isObject(object.receipts[i]))
                            throw $TypeError(".dnd.v1.Receipts.receipts: object expected");
                        message.receipts[i] = $root.dnd.v1.Receipt.fromObject(object.receipts[i], _depth + 1);
                    }
                }
                if (object.watermark != null)
                    if (typeof object.watermark === "object" ? object.watermark.low || object.watermark.high : $Number(object.watermark) !== 0)
                        if ($util.Long)
                            message.watermark = $util.Long.fromValue(object.watermark, true);
                        else if (typeof object.watermark === "string")
                            message.watermark = $parseInt(object.watermark, 10);
                        else if (typeof object.watermark === "number")
                            message.watermark = object.watermark;
                        else if (typeof object.watermark === "object")
                            message.watermark = new $util.LongBits(object.watermark.low >>> 0, object.watermark.high >>> 0).toNumber(true);
                if (object.unmarkedWatermark != null)
                    if (typeof object.unmarkedWatermark === "object" ? object.unmarkedWatermark.low || object.unmarkedWatermark.high : $Number(object.unmarkedWatermark) !== 0)
                        if ($util.Long)
                            message.unmarkedWatermark = $util.Long.fromValue(object.unmarkedWatermark, true);
                        else if (typeof object.unmarkedWatermark === "string")
                            message.unmarkedWatermark = $parseInt(object.unmarkedWatermark, 10);
                        else if (typeof object.unmarkedWatermark === "number")
                            message.unmarkedWatermark = object.unmarkedWatermark;
                        else if (typeof object.unmarkedWatermark === "object")
                            message.unmarkedWatermark = new $util.LongBits(object.unmarkedWatermark.low >>> 0, object.unmarkedWatermark.high >>> 0).toNumber(true);
                if (object.traces != null)
                    if (object.traces.length)
                        if (typeof object.traces === "string")
                            $util.base64.decode(object.traces, message.traces = $util.newBuffer($util.base64.length(object.traces)), 0);
                        else if (object.traces.length >= 0)
                            message.traces = object.traces;
                if (object.traceWatermark != null)
                    if ($util.Long)
                        message.traceWatermark = $util.Long.fromValue(object.traceWatermark, true);
                    else if (typeof object.traceWatermark === "string")
                        message.traceWatermark = $parseInt(object.traceWatermark, 10);
                    else if (typeof object.traceWatermark === "number")
                        message.traceWatermark = object.traceWatermark;
                    else if (typeof object.traceWatermark === "object")
                        message.traceWatermark = new $util.LongBits(object.traceWatermark.low >>> 0, object.traceWatermark.high >>> 0).toNumber(true);
                if (object.compressedReceipts != null)
                    if (typeof object.compressedReceipts === "string")
                        $util.base64.decode(object.compressedReceipts, message.compressedReceipts = $util.newBuffer($util.base64.length(object.compressedReceipts)), 0);
                    else if (object.compressedReceipts.length >= 0)
                        message.compressedReceipts = object.compressedReceipts;
                return message;
            };

            Receipts.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.receipts = [];
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.watermark = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.watermark = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.unmarkedWatermark = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.unmarkedWatermark = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if (options.bytes === $String)
                        object.traces = "";
                    else {
                        object.traces = [];
                        if (options.bytes !== $Array)
                            object.traces = $util.newBuffer(object.traces);
                    }
                }
                if (message.receipts && message.receipts.length) {
                    object.receipts = $Array(message.receipts.length);
                    for (let j = 0; j < message.receipts.length; ++j)
                        object.receipts[j] = $root.dnd.v1.Receipt.toObject(message.receipts[j], options, _depth + 1);
                }
                if (message.watermark != null && $Object.hasOwnProperty.call(message, "watermark"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.watermark = typeof message.watermark === "number" ? $BigInt(message.watermark) : $util.Long.fromBits(message.watermark.low >>> 0, message.watermark.high >>> 0, true).toBigInt();
                    else if (typeof message.watermark === "number")
                        object.watermark = options.longs === $String ? $String(message.watermark) : message.watermark;
                    else
                        object.watermark = options.longs === $String ? $util.Long.prototype.toString.call(message.watermark) : options.longs === $Number ? new $util.LongBits(message.watermark.low >>> 0, message.watermark.high >>> 0).toNumber(true) : message.watermark;
                if (message.unmarkedWatermark != null && $Object.hasOwnProperty.call(message, "unmarkedWatermark"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.unmarkedWatermark = typeof message.unmarkedWatermark === "number" ? $BigInt(message.unmarkedWatermark) : $util.Long.fromBits(message.unmarkedWatermark.low >>> 0, message.unmarkedWatermark.high >>> 0, true).toBigInt();
                    else if (typeof message.unmarkedWatermark === "number")
                        object.unmarkedWatermark = options.longs === $String ? $String(message.unmarkedWatermark) : message.unmarkedWatermark;
                    else
                        object.unmarkedWatermark = options.longs === $String ? $util.Long.prototype.toString.call(message.unmarkedWatermark) : options.longs === $Number ? new $util.LongBits(message.unmarkedWatermark.low >>> 0, message.unmarkedWatermark.high >>> 0).toNumber(true) : message.unmarkedWatermark;
                if (message.traces != null && $Object.hasOwnProperty.call(message, "traces"))
                    object.traces = options.bytes === $String ? $util.base64.encode(message.traces, 0, message.traces.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.traces) : message.traces;
                if (message.traceWatermark != null && $Object.hasOwnProperty.call(message, "traceWatermark"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.traceWatermark = typeof message.traceWatermark === "number" ? $BigInt(message.traceWatermark) : $util.Long.fromBits(message.traceWatermark.low >>> 0, message.traceWatermark.high >>> 0, true).toBigInt();
                    else if (typeof message.traceWatermark === "number")
                        object.traceWatermark = options.longs === $String ? $String(message.traceWatermark) : message.traceWatermark;
                    else
                        object.traceWatermark = options.longs === $String ? $util.Long.prototype.toString.call(message.traceWatermark) : options.longs === $Number ? new $util.LongBits(message.traceWatermark.low >>> 0, message.traceWatermark.high >>> 0).toNumber(true) : message.traceWatermark;
                if (message.compressedReceipts != null && $Object.hasOwnProperty.call(message, "compressedReceipts"))
                    object.compressedReceipts = options.bytes === $String ? $util.base64.encode(message.compressedReceipts, 0, message.compressedReceipts.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.compressedReceipts) : message.compressedReceipts;
                return object;
            };

            Receipts.prototype.toJSON = function() {
                return Receipts.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Receipts;
        })();

        v1.Receipt = (function() {

            const Receipt = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Receipt.prototype.idempotencyKey = $util.newBuffer([]);
            Receipt.prototype.isFirst = false;
            Receipt.prototype.response = $util.newBuffer([]);

            Receipt.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.idempotencyKey != null && $Object.hasOwnProperty.call(message, "idempotencyKey") && message.idempotencyKey.length)
                    writer.uint32(10).bytes(message.idempotencyKey);
                if (message.isFirst != null && $Object.hasOwnProperty.call(message, "isFirst") && message.isFirst !== false)
                    writer.uint32(16).bool(message.isFirst);
                if (message.response != null && $Object.hasOwnProperty.call(message, "response") && message.response.length)
                    writer.uint32(26).bytes(message.response);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Receipt.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Receipt();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.idempotencyKey = value;
                            else
                                delete message.idempotencyKey;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isFirst = value;
                            else
                                delete message.isFirst;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.response = value;
                            else
                                delete message.response;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Receipt.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Receipt)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Receipt: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Receipt();
                if (object.idempotencyKey != null)
                    if (object.idempotencyKey.length)
                        if (typeof object.idempotencyKey === "string")
                            $util.base64.decode(object.idempotencyKey, message.idempotencyKey = $util.newBuffer($util.base64.length(object.idempotencyKey)), 0);
                        else if (object.idempotencyKey.length >= 0)
                            message.idempotencyKey = object.idempotencyKey;
                if (object.isFirst != null)
                    if (object.isFirst)
                        message.isFirst = $Boolean(object.isFirst);
                if (object.response != null)
                    if (object.response.length)
                        if (typeof object.response === "string")
                            $util.base64.decode(object.response, message.response = $util.newBuffer($util.base64.length(object.response)), 0);
                        else if (object.response.length >= 0)
                            message.response = object.response;
                return message;
            };

            Receipt.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.idempotencyKey = "";
                    else {
                        object.idempotencyKey = [];
                        if (options.bytes !== $Array)
                            object.idempotencyKey = $util.newBuffer(object.idempotencyKey);
                    }
                    object.isFirst = false;
                    if (options.bytes === $String)
                        object.response = "";
                    else {
                        object.response = [];
                        if (options.bytes !== $Array)
                            object.response = $util.newBuffer(object.response);
                    }
                }
                if (message.idempotencyKey != null && $Object.hasOwnProperty.call(message, "idempotencyKey"))
                    object.idempotencyKey = options.bytes === $String ? $util.base64.encode(message.idempotencyKey, 0, message.idempotencyKey.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.idempotencyKey) : message.idempotencyKey;
                if (message.isFirst != null && $Object.hasOwnProperty.call(message, "isFirst"))
                    object.isFirst = message.isFirst;
                if (message.response != null && $Object.hasOwnProperty.call(message, "response"))
                    object.response = options.bytes === $String ? $util.base64.encode(message.response, 0, message.response.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.response) : message.response;
                return object;
            };

            Receipt.prototype.toJSON = function() {
                return Receipt.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Receipt;
        })();

        v1.RecordedResponse = (function() {

            const RecordedResponse = function (properties) {
                this.steps = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            RecordedResponse.prototype.fingerprint = 0;
            RecordedResponse.prototype.version = "";
            RecordedResponse.prototype.existed = false;
            RecordedResponse.prototype.value = null;
            RecordedResponse.prototype.expiresAt = null;
            RecordedResponse.prototype.errorCode = "";
            RecordedResponse.prototype.errorReason = "";
            RecordedResponse.prototype.operationHash = $util.newBuffer([]);
            RecordedResponse.prototype.steps = $util.emptyArray;
            RecordedResponse.prototype.contentType = null;
            RecordedResponse.prototype.errorIndex = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RecordedResponse.prototype, "_value", {
                get: $util.oneOfGetter($oneOfFields = ["value"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RecordedResponse.prototype, "_expiresAt", {
                get: $util.oneOfGetter($oneOfFields = ["expiresAt"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RecordedResponse.prototype, "_contentType", {
                get: $util.oneOfGetter($oneOfFields = ["contentType"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(RecordedResponse.prototype, "_errorIndex", {
                get: $util.oneOfGetter($oneOfFields = ["errorIndex"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            RecordedResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.fingerprint != null && $Object.hasOwnProperty.call(message, "fingerprint") && message.fingerprint !== 0)
                    writer.uint32(8).uint32(message.fingerprint);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.existed != null && $Object.hasOwnProperty.call(message, "existed") && message.existed !== false)
                    writer.uint32(24).bool(message.existed);
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    writer.uint32(34).bytes(message.value);
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    writer.uint32(40).uint64(message.expiresAt);
                if (message.errorCode != null && $Object.hasOwnProperty.call(message, "errorCode") && message.errorCode !== "")
                    writer.uint32(50).string(message.errorCode);
                if (message.errorReason != null && $Object.hasOwnProperty.call(message, "errorReason") && message.errorReason !== "")
                    writer.uint32(58).string(message.errorReason);
                if (message.operationHash != null && $Object.hasOwnProperty.call(message, "operationHash") && message.operationHash.length)
                    writer.uint32(66).bytes(message.operationHash);
                if (message.steps != null && message.steps.length)
                    for (let i = 0; i < message.steps.length; ++i)
                        $root.dnd.v1.RecordedResponse.encode(message.steps[i], writer.uint32(74).fork(), _depth + 1).ldelim();
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    writer.uint32(82).string(message.contentType);
                if (message.errorIndex != null && $Object.hasOwnProperty.call(message, "errorIndex"))
                    writer.uint32(88).uint32(message.errorIndex);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            RecordedResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.RecordedResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.fingerprint = value;
                            else
                                delete message.fingerprint;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.existed = value;
                            else
                                delete message.existed;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.value = reader.bytes();
                            message._value = "value";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.expiresAt = reader.uint64();
                            message._expiresAt = "expiresAt";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.errorCode = value;
                            else
                                delete message.errorCode;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.errorReason = value;
                            else
                                delete message.errorReason;
                            continue;
                        }
                    case 8: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.operationHash = value;
                            else
                                delete message.operationHash;
                            continue;
                        }
                    case 9: {
                            if (wireType !== 2)
                                break;
                            if (!(message.steps && message.steps.length))
                                message.steps = [];
                            message.steps.push($root.dnd.v1.RecordedResponse.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 10: {
                            if (wireType !== 2)
                                break;
                            message.contentType = reader.stringVerify();
                            message._contentType = "contentType";
                            continue;
                        }
                    case 11: {
                            if (wireType !== 0)
                                break;
                            message.errorIndex = reader.uint32();
                            message._errorIndex = "errorIndex";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            RecordedResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.RecordedResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.RecordedResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.RecordedResponse();
                if (object.fingerprint != null)
                    if ($Number(object.fingerprint) !== 0)
                        message.fingerprint = object.fingerprint >>> 0;
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.existed != null)
                    if (object.existed)
                        message.existed = $Boolean(object.existed);
                if (object.value != null)
                    if (typeof object.value === "string")
                        $util.base64.decode(object.value, message.value = $util.newBuffer($util.base64.length(object.value)), 0);
                    else if (object.value.length >= 0)
                        message.value = object.value;
                if (object.expiresAt != null)
                    if ($util.Long)
                        message.expiresAt = $util.Long.fromValue(object.expiresAt, true);
                    else if (typeof object.expiresAt === "string")
                        message.expiresAt = $parseInt(object.expiresAt, 10);
                    else if (typeof object.expiresAt === "number")
                        message.expiresAt = object.expiresAt;
                    else if (typeof object.expiresAt === "object")
                        message.expiresAt = new $util.LongBits(object.expiresAt.low >>> 0, object.expiresAt.high >>> 0).toNumber(true);
                if (object.errorCode != null)
                    if (typeof object.errorCode !== "string" || object.errorCode.length)
                        message.errorCode = $String(object.errorCode);
                if (object.errorReason != null)
                    if (typeof object.errorReason !== "string" || object.errorReason.length)
                        message.errorReason = $String(object.errorReason);
                if (object.operationHash != null)
                    if (object.operationHash.length)
                        if (typeof object.operationHash === "string")
                            $util.base64.decode(object.operationHash, message.operationHash = $util.newBuffer($util.base64.length(object.operationHash)), 0);
                        else if (object.operationHash.length >= 0)
                            message.operationHash = object.operationHash;
                if (object.steps) {
                    if (!$Array.isArray(object.steps))
                        throw $TypeError(".dnd.v1.RecordedResponse.steps: array expected");
                    message.steps = $Array(object.steps.length);
                    for (let i = 0; i < object.steps.length; ++i) {
                        if (!$util.isObject(object.steps[i]))
                            throw $TypeError(".dnd.v1.RecordedResponse.steps: object expected");
                        message.steps[i] = $root.dnd.v1.RecordedResponse.fromObject(object.steps[i], _depth + 1);
                    }
                }
                if (object.contentType != null)
                    message.contentType = $String(object.contentType);
                if (object.errorIndex != null)
                    message.errorIndex = object.errorIndex >>> 0;
                return message;
            };

            RecordedResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.steps = [];
                if (options.defaults) {
                    object.fingerprint = 0;
                    object.version = "";
                    object.existed = false;
                    object.errorCode = "";
                    object.errorReason = "";
                    if (options.bytes === $String)
                        object.operationHash = "";
                    else {
                        object.operationHash = [];
                        if (options.bytes !== $Array)
                            object.operationHash = $util.newBuffer(object.operationHash);
                    }
                }
                if (message.fingerprint != null && $Object.hasOwnProperty.call(message, "fingerprint"))
                    object.fingerprint = message.fingerprint;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.existed != null && $Object.hasOwnProperty.call(message, "existed"))
                    object.existed = message.existed;
                if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
                    object.value = options.bytes === $String ? $util.base64.encode(message.value, 0, message.value.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.value) : message.value;
                if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
                    else if (typeof message.expiresAt === "number")
                        object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
                    else
                        object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
                if (message.errorCode != null && $Object.hasOwnProperty.call(message, "errorCode"))
                    object.errorCode = message.errorCode;
                if (message.errorReason != null && $Object.hasOwnProperty.call(message, "errorReason"))
                    object.errorReason = message.errorReason;
                if (message.operationHash != null && $Object.hasOwnProperty.call(message, "operationHash"))
                    object.operationHash = options.bytes === $String ? $util.base64.encode(message.operationHash, 0, message.operationHash.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.operationHash) : message.operationHash;
                if (message.steps && message.steps.length) {
                    object.steps = $Array(message.steps.length);
                    for (let j = 0; j < message.steps.length; ++j)
                        object.steps[j] = $root.dnd.v1.RecordedResponse.toObject(message.steps[j], options, _depth + 1);
                }
                if (message.contentType != null && $Object.hasOwnProperty.call(message, "contentType"))
                    object.contentType = message.contentType;
                if (message.errorIndex != null && $Object.hasOwnProperty.call(message, "errorIndex"))
                    object.errorIndex = message.errorIndex;
                return object;
            };

            RecordedResponse.prototype.toJSON = function() {
                return RecordedResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return RecordedResponse;
        })();

        v1.Attempt = (function() {

            const Attempt = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Attempt.prototype.memberId = "";
            Attempt.prototype.ballot = "";

            Attempt.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId") && message.memberId !== "")
                    writer.uint32(10).string(message.memberId);
                if (message.ballot != null && $Object.hasOwnProperty.call(message, "ballot") && message.ballot !== "")
                    writer.uint32(18).string(message.ballot);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Attempt.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Attempt();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.memberId = value;
                            else
                                delete message.memberId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.ballot = value;
                            else
                                delete message.ballot;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Attempt.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Attempt)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Attempt: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Attempt();
                if (object.memberId != null)
                    if (typeof object.memberId !== "string" || object.memberId.length)
                        message.memberId = $String(object.memberId);
                if (object.ballot != null)
                    if (typeof object.ballot !== "string" || object.ballot.length)
                        message.ballot = $String(object.ballot);
                return message;
            };

            Attempt.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.memberId = "";
                    object.ballot = "";
                }
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId"))
                    object.memberId = message.memberId;
                if (message.ballot != null && $Object.hasOwnProperty.call(message, "ballot"))
                    object.ballot = message.ballot;
                return object;
            };

            Attempt.prototype.toJSON = function() {
                return Attempt.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Attempt;
        })();

        v1.Vote = (function() {

            const Vote = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Vote.prototype.highestBallot = "";
            Vote.prototype.acceptedBallot = "";
            Vote.prototype.accepted = null;
            Vote.prototype.entry = null;
            Vote.prototype.abstention = null;
            Vote.prototype.isDeferred = false;
            Vote.prototype.isDiskFull = null;
            Vote.prototype.omitsEntryValue = null;
            Vote.prototype.omitsAcceptedValue = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_accepted", {
                get: $util.oneOfGetter($oneOfFields = ["accepted"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_entry", {
                get: $util.oneOfGetter($oneOfFields = ["entry"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_abstention", {
                get: $util.oneOfGetter($oneOfFields = ["abstention"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_isDiskFull", {
                get: $util.oneOfGetter($oneOfFields = ["isDiskFull"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_omitsEntryValue", {
                get: $util.oneOfGetter($oneOfFields = ["omitsEntryValue"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Vote.prototype, "_omitsAcceptedValue", {
                get: $util.oneOfGetter($oneOfFields = ["omitsAcceptedValue"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Vote.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.highestBallot != null && $Object.hasOwnProperty.call(message, "highestBallot") && message.highestBallot !== "")
                    writer.uint32(10).string(message.highestBallot);
                if (message.acceptedBallot != null && $Object.hasOwnProperty.call(message, "acceptedBallot") && message.acceptedBallot !== "")
                    writer.uint32(18).string(message.acceptedBallot);
                if (message.accepted != null && $Object.hasOwnProperty.call(message, "accepted"))
                    $root.dnd.v1.Proposal.encode(message.accepted, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    $root.dnd.v1.Entry.encode(message.entry, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.abstention != null && $Object.hasOwnProperty.call(message, "abstention"))
                    writer.uint32(42).string(message.abstention);
                if (message.isDeferred != null && $Object.hasOwnProperty.call(message, "isDeferred") && message.isDeferred !== false)
                    writer.uint32(48).bool(message.isDeferred);
                if (message.isDiskFull != null && $Object.hasOwnProperty.call(message, "isDiskFull"))
                    writer.uint32(56).bool(message.isDiskFull);
                if (message.omitsEntryValue != null && $Object.hasOwnProperty.call(message, "omitsEntryValue"))
                    writer.uint32(64).bool(message.omitsEntryValue);
                if (message.omitsAcceptedValue != null && $Object.hasOwnProperty.call(message, "omitsAcceptedValue"))
                    writer.uint32(72).bool(message.omitsAcceptedValue);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Vote.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Vote();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.highestBallot = value;
                            else
                                delete message.highestBallot;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.acceptedBallot = value;
                            else
                                delete message.acceptedBallot;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.accepted = $root.dnd.v1.Proposal.decode(reader, reader.size(), $undefined, _depth + 1, message.accepted);
                            message._accepted = "accepted";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.entry = $root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1, message.entry);
                            message._entry = "entry";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            message.abstention = reader.stringVerify();
                            message._abstention = "abstention";
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isDeferred = value;
                            else
                                delete message.isDeferred;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            message.isDiskFull = reader.bool();
                            message._isDiskFull = "isDiskFull";
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            message.omitsEntryValue = reader.bool();
                            message._omitsEntryValue = "omitsEntryValue";
                            continue;
                        }
                    case 9: {
                            if (wireType !== 0)
                                break;
                            message.omitsAcceptedValue = reader.bool();
                            message._omitsAcceptedValue = "omitsAcceptedValue";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Vote.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Vote)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Vote: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Vote();
                if (object.highestBallot != null)
                    if (typeof object.highestBallot !== "string" || object.highestBallot.length)
                        message.highestBallot = $String(object.highestBallot);
                if (object.acceptedBallot != null)
                    if (typeof object.acceptedBallot !== "string" || object.acceptedBallot.length)
                        message.acceptedBallot = $String(object.acceptedBallot);
                if (object.accepted != null) {
                    if (!$util.isObject(object.accepted))
                        throw $TypeError(".dnd.v1.Vote.accepted: object expected");
                    message.accepted = $root.dnd.v1.Proposal.fromObject(object.accepted, _depth + 1);
                }
                if (object.entry != null) {
                    if (!$util.isObject(object.entry))
                        throw $TypeError(".dnd.v1.Vote.entry: object expected");
                    message.entry = $root.dnd.v1.Entry.fromObject(object.entry, _depth + 1);
                }
                if (object.abstention != null)
                    message.abstention = $String(object.abstention);
                if (object.isDeferred != null)
                    if (object.isDeferred)
                        message.isDeferred = $Boolean(object.isDeferred);
                if (object.isDiskFull != null)
                    message.isDiskFull = $Boolean(object.isDiskFull);
                if (object.omitsEntryValue != null)
                    message.omitsEntryValue = $Boolean(object.omitsEntryValue);
                if (object.omitsAcceptedValue != null)
                    message.omitsAcceptedValue = $Boolean(object.omitsAcceptedValue);
                return message;
            };

            Vote.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.highestBallot = "";
                    object.acceptedBallot = "";
                    object.isDeferred = false;
                }
                if (message.highestBallot != null && $Object.hasOwnProperty.call(message, "highestBallot"))
                    object.highestBallot = message.highestBallot;
                if (message.acceptedBallot != null && $Object.hasOwnProperty.call(message, "acceptedBallot"))
                    object.acceptedBallot = message.acceptedBallot;
                if (message.accepted != null && $Object.hasOwnProperty.call(message, "accepted"))
                    object.accepted = $root.dnd.v1.Proposal.toObject(message.accepted, options, _depth + 1);
                if (message.entry != null && $Object.hasOwnProperty.call(message, "entry"))
                    object.entry = $root.dnd.v1.Entry.toObject(message.entry, options, _depth + 1);
                if (message.abstention != null && $Object.hasOwnProperty.call(message, "abstention"))
                    object.abstention = message.abstention;
                if (message.isDeferred != null && $Object.hasOwnProperty.call(message, "isDeferred"))
                    object.isDeferred = message.isDeferred;
                if (message.isDiskFull != null && $Object.hasOwnProperty.call(message, "isDiskFull"))
                    object.isDiskFull = message.isDiskFull;
                if (message.omitsEntryValue != null && $Object.hasOwnProperty.call(message, "omitsEntryValue"))
                    object.omitsEntryValue = message.omitsEntryValue;
                if (message.omitsAcceptedValue != null && $Object.hasOwnProperty.call(message, "omitsAcceptedValue"))
                    object.omitsAcceptedValue = message.omitsAcceptedValue;
                return object;
            };

            Vote.prototype.toJSON = function() {
                return Vote.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Vote;
        })();

        v1.GetDigestsRequest = (function() {

            const GetDigestsRequest = function (properties) {
                this.partitions = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetDigestsRequest.prototype.partitions = $util.emptyArray;
            GetDigestsRequest.prototype.table = null;
            GetDigestsRequest.prototype.valuesOnly = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetDigestsRequest.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetDigestsRequest.prototype, "_valuesOnly", {
                get: $util.oneOfGetter($oneOfFields = ["valuesOnly"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            GetDigestsRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.partitions != null && message.partitions.length)
                    writer.uint32(10).uint32s(message.partitions);
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.valuesOnly != null && $Object.hasOwnProperty.call(message, "valuesOnly"))
                    writer.uint32(24).bool(message.valuesOnly);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetDigestsRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetDigestsRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType === 2) {
                                if (!(message.partitions && message.partitions.length))
                                    message.partitions = [];
                                reader.uint32s(message.partitions);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.partitions && message.partitions.length))
                                message.partitions = [];
                            message.partitions.push(reader.uint32());
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            message.valuesOnly = reader.bool();
                            message._valuesOnly = "valuesOnly";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetDigestsRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetDigestsRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetDigestsRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.GetDigestsRequest();
                if (object.partitions) {
                    if (!$Array.isArray(object.partitions))
                        throw $TypeError(".dnd.v1.GetDigestsRequest.partitions: array expected");
                    message.partitions = $Array(object.partitions.length);
                    for (let i = 0; i < object.partitions.length; ++i)
                        message.partitions[i] = object.partitions[i] >>> 0;
                }
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.GetDigestsRequest.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                if (object.valuesOnly != null)
                    message.valuesOnly = $Boolean(object.valuesOnly);
                return message;
            };

            GetDigestsRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.partitions = [];
                if (message.partitions && message.partitions.length) {
                    object.partitions = $Array(message.partitions.length);
                    for (let j = 0; j < message.partitions.length; ++j)
                        object.partitions[j] = message.partitions[j];
                }
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                if (message.valuesOnly != null && $Object.hasOwnProperty.call(message, "valuesOnly"))
                    object.valuesOnly = message.valuesOnly;
                return object;
            };

            GetDigestsRequest.prototype.toJSON = function() {
                return GetDigestsRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetDigestsRequest;
        })();

        v1.GetDigestsResponse = (function() {

            const GetDigestsResponse = function (properties) {
                this.drainingPartitions = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetDigestsResponse.prototype.digests = $util.newBuffer([]);
            GetDigestsResponse.prototype.status = null;
            GetDigestsResponse.prototype.drainingPartitions = $util.emptyArray;
            GetDigestsResponse.prototype.table = null;
            GetDigestsResponse.prototype.keyCount = 0;
            GetDigestsResponse.prototype.isSweeping = false;
            GetDigestsResponse.prototype.tombstoneCount = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            GetDigestsResponse.prototype.snapshotBytes = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetDigestsResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetDigestsResponse.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetDigestsResponse.prototype, "_snapshotBytes", {
                get: $util.oneOfGetter($oneOfFields = ["snapshotBytes"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            GetDigestsResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.digests != null && $Object.hasOwnProperty.call(message, "digests") && message.digests.length)
                    writer.uint32(10).bytes(message.digests);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.drainingPartitions != null && message.drainingPartitions.length)
                    writer.uint32(26).uint32s(message.drainingPartitions);
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount") && message.keyCount !== 0)
                    writer.uint32(40).uint32(message.keyCount);
                if (message.isSweeping != null && $Object.hasOwnProperty.call(message, "isSweeping") && message.isSweeping !== false)
                    writer.uint32(48).bool(message.isSweeping);
                if (message.tombstoneCount != null && $Object.hasOwnProperty.call(message, "tombstoneCount") && (typeof message.tombstoneCount === "object" ? message.tombstoneCount.low || message.tombstoneCount.high : message.tombstoneCount !== 0))
                    writer.uint32(56).uint64(message.tombstoneCount);
                if (message.snapshotBytes != null && $Object.hasOwnProperty.call(message, "snapshotBytes"))
                    writer.uint32(64).uint64(message.snapshotBytes);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetDigestsResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetDigestsResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.digests = value;
                            else
                                delete message.digests;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 3: {
                            if (wireType === 2) {
                                if (!(message.drainingPartitions && message.drainingPartitions.length))
                                    message.drainingPartitions = [];
                                reader.uint32s(message.drainingPartitions);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.drainingPartitions && message.drainingPartitions.length))
                                message.drainingPartitions = [];
                            message.drainingPartitions.push(reader.uint32());
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.keyCount = value;
                            else
                                delete message.keyCount;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isSweeping = value;
                            else
                                delete message.isSweeping;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.tombstoneCount = value;
                            else
                                delete message.tombstoneCount;
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            message.snapshotBytes = reader.uint64();
                            message._snapshotBytes = "snapshotBytes";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetDigestsResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetDigestsResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetDigestsResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.GetDigestsResponse();
                if (object.digests != null)
                    if (object.digests.length)
                        if (typeof object.digests === "string")
                            $util.base64.decode(object.digests, message.digests = $util.newBuffer($util.base64.length(object.digests)), 0);
                        else if (object.digests.length >= 0)
                            message.digests = object.digests;
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.GetDigestsResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.drainingPartitions) {
                    if (!$Array.isArray(object.drainingPartitions))
                        throw $TypeError(".dnd.v1.GetDigestsResponse.drainingPartitions: array expected");
                    message.drainingPartitions = $Array(object.drainingPartitions.length);
                    for (let i = 0; i < object.drainingPartitions.length; ++i)
                        message.drainingPartitions[i] = object.drainingPartitions[i] >>> 0;
                }
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.GetDigestsResponse.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                if (object.keyCount != null)
                    if ($Number(object.keyCount) !== 0)
                        message.keyCount = object.keyCount >>> 0;
                if (object.isSweeping != null)
                    if (object.isSweeping)
                        message.isSweeping = $Boolean(object.isSweeping);
                if (object.tombstoneCount != null)
                    if (typeof object.tombstoneCount === "object" ? object.tombstoneCount.low || object.tombstoneCount.high : $Number(object.tombstoneCount) !== 0)
                        if ($util.Long)
                            message.tombstoneCount = $util.Long.fromValue(object.tombstoneCount, true);
                        else if (typeof object.tombstoneCount === "string")
                            message.tombstoneCount = $parseInt(object.tombstoneCount, 10);
                        else if (typeof object.tombstoneCount === "number")
                            message.tombstoneCount = object.tombstoneCount;
                        else if (typeof object.tombstoneCount === "object")
                            message.tombstoneCount = new $util.LongBits(object.tombstoneCount.low >>> 0, object.tombstoneCount.high >>> 0).toNumber(true);
                if (object.snapshotBytes != null)
                    if ($util.Long)
                        message.snapshotBytes = $util.Long.fromValue(object.snapshotBytes, true);
                    else if (typeof object.snapshotBytes === "string")
                        message.snapshotBytes = $parseInt(object.snapshotBytes, 10);
                    else if (typeof object.snapshotBytes === "number")
                        message.snapshotBytes = object.snapshotBytes;
                    else if (typeof object.snapshotBytes === "object")
                        message.snapshotBytes = new $util.LongBits(object.snapshotBytes.low >>> 0, object.snapshotBytes.high >>> 0).toNumber(true);
                return message;
            };

            GetDigestsResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.drainingPartitions = [];
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.digests = "";
                    else {
                        object.digests = [];
                        if (options.bytes !== $Array)
                            object.digests = $util.newBuffer(object.digests);
                    }
                    object.keyCount = 0;
                    object.isSweeping = false;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.tombstoneCount = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.tombstoneCount = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.digests != null && $Object.hasOwnProperty.call(message, "digests"))
                    object.digests = options.bytes === $String ? $util.base64.encode(message.digests, 0, message.digests.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.digests) : message.digests;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.drainingPartitions && message.drainingPartitions.length) {
                    object.drainingPartitions = $Array(message.drainingPartitions.length);
                    for (let j = 0; j < message.drainingPartitions.length; ++j)
                        object.drainingPartitions[j] = message.drainingPartitions[j];
                }
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount"))
                    object.keyCount = message.keyCount;
                if (message.isSweeping != null && $Object.hasOwnProperty.call(message, "isSweeping"))
                    object.isSweeping = message.isSweeping;
                if (message.tombstoneCount != null && $Object.hasOwnProperty.call(message, "tombstoneCount"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.tombstoneCount = typeof message.tombstoneCount === "number" ? $BigInt(message.tombstoneCount) : $util.Long.fromBits(message.tombstoneCount.low >>> 0, message.tombstoneCount.high >>> 0, true).toBigInt();
                    else if (typeof message.tombstoneCount === "number")
                        object.tombstoneCount = options.longs === $String ? $String(message.tombstoneCount) : message.tombstoneCount;
                    else
                        object.tombstoneCount = options.longs === $String ? $util.Long.prototype.toString.call(message.tombstoneCount) : options.longs === $Number ? new $util.LongBits(message.tombstoneCount.low >>> 0, message.tombstoneCount.high >>> 0).toNumber(true) : message.tombstoneCount;
                if (message.snapshotBytes != null && $Object.hasOwnProperty.call(message, "snapshotBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.snapshotBytes = typeof message.snapshotBytes === "number" ? $BigInt(message.snapshotBytes) : $util.Long.fromBits(message.snapshotBytes.low >>> 0, message.snapshotBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.snapshotBytes === "number")
                        object.snapshotBytes = options.longs === $String ? $String(message.snapshotBytes) : message.snapshotBytes;
                    else
                        object.snapshotBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.snapshotBytes) : options.longs === $Number ? new $util.LongBits(message.snapshotBytes.low >>> 0, message.snapshotBytes.high >>> 0).toNumber(true) : message.snapshotBytes;
                return object;
            };

            GetDigestsResponse.prototype.toJSON = function() {
                return GetDigestsResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetDigestsResponse;
        })();

        v1.ListVersionsRequest = (function() {

            const ListVersionsRequest = function (properties) {
                this.buckets = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListVersionsRequest.prototype.buckets = $util.emptyArray;
            ListVersionsRequest.prototype.after = null;
            ListVersionsRequest.prototype.priority = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListVersionsRequest.prototype, "_after", {
                get: $util.oneOfGetter($oneOfFields = ["after"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListVersionsRequest.prototype, "_priority", {
                get: $util.oneOfGetter($oneOfFields = ["priority"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListVersionsRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.buckets != null && message.buckets.length)
                    writer.uint32(10).uint32s(message.buckets);
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    writer.uint32(18).string(message.after);
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    writer.uint32(34).string(message.priority);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListVersionsRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListVersionsRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType === 2) {
                                if (!(message.buckets && message.buckets.length))
                                    message.buckets = [];
                                reader.uint32s(message.buckets);
                                continue;
                            }
                            if (wireType !== 0)
                                break;
                            if (!(message.buckets && message.buckets.length))
                                message.buckets = [];
                            message.buckets.push(reader.uint32());
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.after = reader.stringVerify();
                            message._after = "after";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.priority = reader.stringVerify();
                            message._priority = "priority";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListVersionsRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListVersionsRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListVersionsRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListVersionsRequest();
                if (object.buckets) {
                    if (!$Array.isArray(object.buckets))
                        throw $TypeError(".dnd.v1.ListVersionsRequest.buckets: array expected");
                    message.buckets = $Array(object.buckets.length);
                    for (let i = 0; i < object.buckets.length; ++i)
                        message.buckets[i] = object.buckets[i] >>> 0;
                }
                if (object.after != null)
                    message.after = $String(object.after);
                if (object.priority != null)
                    message.priority = $String(object.priority);
                return message;
            };

            ListVersionsRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.buckets = [];
                if (message.buckets && message.buckets.length) {
                    object.buckets = $Array(message.buckets.length);
                    for (let j = 0; j < message.buckets.length; ++j)
                        object.buckets[j] = message.buckets[j];
                }
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                if (message.priority != null && $Object.hasOwnProperty.call(message, "priority"))
                    object.priority = message.priority;
                return object;
            };

            ListVersionsRequest.prototype.toJSON = function() {
                return ListVersionsRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListVersionsRequest;
        })();

        v1.ListVersionsResponse = (function() {

            const ListVersionsResponse = function (properties) {
                this.versions = [];
                this.tombstones = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            ListVersionsResponse.prototype.versions = $util.emptyArray;
            ListVersionsResponse.prototype.nextCursor = null;
            ListVersionsResponse.prototype.status = null;
            ListVersionsResponse.prototype.tombstones = $util.emptyArray;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListVersionsResponse.prototype, "_nextCursor", {
                get: $util.oneOfGetter($oneOfFields = ["nextCursor"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(ListVersionsResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            ListVersionsResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.versions != null && message.versions.length)
                    for (let i = 0; i < message.versions.length; ++i)
                        $root.dnd.v1.KeyVersion.encode(message.versions[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    writer.uint32(18).string(message.nextCursor);
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.tombstones != null && message.tombstones.length)
                    for (let i = 0; i < message.tombstones.length; ++i)
                        $root.dnd.v1.Entry.encode(message.tombstones[i], writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            ListVersionsResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.ListVersionsResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.versions && message.versions.length))
                                message.versions = [];
                            message.versions.push($root.dnd.v1.KeyVersion.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.nextCursor = reader.stringVerify();
                            message._nextCursor = "nextCursor";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if (!(message.tombstones && message.tombstones.length))
                                message.tombstones = [];
                            message.tombstones.push($root.dnd.v1.Entry.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            ListVersionsResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.ListVersionsResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.ListVersionsResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.ListVersionsResponse();
                if (object.versions) {
                    if (!$Array.isArray(object.versions))
                        throw $TypeError(".dnd.v1.ListVersionsResponse.versions: array expected");
                    message.versions = $Array(object.versions.length);
                    for (let i = 0; i < object.versions.length; ++i) {
                        if (!$util.isObject(object.versions[i]))
                            throw $TypeError(".dnd.v1.ListVersionsResponse.versions: object expected");
                        message.versions[i] = $root.dnd.v1.KeyVersion.fromObject(object.versions[i], _depth + 1);
                    }
                }
                if (object.nextCursor != null)
                    message.nextCursor = $String(object.nextCursor);
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.ListVersionsResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.tombstones) {
                    if (!$Array.isArray(object.tombstones))
                        throw $TypeError(".dnd.v1.ListVersionsResponse.tombstones: array expected");
                    message.tombstones = $Array(object.tombstones.length);
                    for (let i = 0; i < object.tombstones.length; ++i) {
                        if (!$util.isObject(object.tombstones[i]))
                            throw $TypeError(".dnd.v1.ListVersionsResponse.tombstones: object expected");
                        message.tombstones[i] = $root.dnd.v1.Entry.fromObject(object.tombstones[i], _depth + 1);
                    }
                }
                return message;
            };

            ListVersionsResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.versions = [];
                    object.tombstones = [];
                }
                if (message.versions && message.versions.length) {
                    object.versions = $Array(message.versions.length);
                    for (let j = 0; j < message.versions.length; ++j)
                        object.versions[j] = $root.dnd.v1.KeyVersion.toObject(message.versions[j], options, _depth + 1);
                }
                if (message.nextCursor != null && $Object.hasOwnProperty.call(message, "nextCursor"))
                    object.nextCursor = message.nextCursor;
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.tombstones && message.tombstones.length) {
                    object.tombstones = $Array(message.tombstones.length);
                    for (let j = 0; j < message.tombstones.length; ++j)
                        object.tombstones[j] = $root.dnd.v1.Entry.toObject(message.tombstones[j], options, _depth + 1);
                }
                return object;
            };

            ListVersionsResponse.prototype.toJSON = function() {
                return ListVersionsResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return ListVersionsResponse;
        })();

        v1.KeyVersion = (function() {

            const KeyVersion = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            KeyVersion.prototype.key = "";
            KeyVersion.prototype.version = "";
            KeyVersion.prototype.size = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(KeyVersion.prototype, "_size", {
                get: $util.oneOfGetter($oneOfFields = ["size"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            KeyVersion.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== "")
                    writer.uint32(18).string(message.version);
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    writer.uint32(24).uint32(message.size);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            KeyVersion.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.KeyVersion();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.version = value;
                            else
                                delete message.version;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            message.size = reader.uint32();
                            message._size = "size";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            KeyVersion.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.KeyVersion)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.KeyVersion: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.KeyVersion();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.version != null)
                    if (typeof object.version !== "string" || object.version.length)
                        message.version = $String(object.version);
                if (object.size != null)
                    message.size = object.size >>> 0;
                return message;
            };

            KeyVersion.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    object.version = "";
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
                    object.version = message.version;
                if (message.size != null && $Object.hasOwnProperty.call(message, "size"))
                    object.size = message.size;
                return object;
            };

            KeyVersion.prototype.toJSON = function() {
                return KeyVersion.toObject(this, $protobuf.util.toJSONOptions);
            };

            return KeyVersion;
        })();

        v1.AwaitHintsRequest = (function() {

            const AwaitHintsRequest = function (properties) {
                this.memberIds = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            AwaitHintsRequest.prototype.memberIds = $util.emptyArray;

            AwaitHintsRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.memberIds != null && message.memberIds.length)
                    for (let i = 0; i < message.memberIds.length; ++i)
                        writer.uint32(10).string(message.memberIds[i]);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            AwaitHintsRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.AwaitHintsRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.memberIds && message.memberIds.length))
                                message.memberIds = [];
                            message.memberIds.push(reader.stringVerify());
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            AwaitHintsRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.AwaitHintsRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.AwaitHintsRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.AwaitHintsRequest();
                if (object.memberIds) {
                    if (!$Array.isArray(object.memberIds))
                        throw $TypeError(".dnd.v1.AwaitHintsRequest.memberIds: array expected");
                    message.memberIds = $Array(object.memberIds.length);
                    for (let i = 0; i < object.memberIds.length; ++i)
                        message.memberIds[i] = $String(object.memberIds[i]);
                }
                return message;
            };

            AwaitHintsRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.memberIds = [];
                if (message.memberIds && message.memberIds.length) {
                    object.memberIds = $Array(message.memberIds.length);
                    for (let j = 0; j < message.memberIds.length; ++j)
                        object.memberIds[j] = message.memberIds[j];
                }
                return object;
            };

            AwaitHintsRequest.prototype.toJSON = function() {
                return AwaitHintsRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return AwaitHintsRequest;
        })();

        v1.AwaitHintsResponse = (function() {

            const AwaitHintsResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            AwaitHintsResponse.prototype.isPending = false;

            AwaitHintsResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.isPending != null && $Object.hasOwnProperty.call(message, "isPending") && message.isPending !== false)
                    writer.uint32(8).bool(message.isPending);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            AwaitHintsResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.AwaitHintsResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isPending = value;
                            else
                                delete message.isPending;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            AwaitHintsResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.AwaitHintsResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.AwaitHintsResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.AwaitHintsResponse();
                if (object.isPending != null)
                    if (object.isPending)
                        message.isPending = $Boolean(object.isPending);
                return message;
            };

            AwaitHintsResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.isPending = false;
                if (message.isPending != null && $Object.hasOwnProperty.call(message, "isPending"))
                    object.isPending = message.isPending;
                return object;
            };

            AwaitHintsResponse.prototype.toJSON = function() {
                return AwaitHintsResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return AwaitHintsResponse;
        })();

        v1.GetStatusRequest = (function() {

            const GetStatusRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetStatusRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetStatusRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetStatusRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    reader.skipType(tag & 7, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetStatusRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetStatusRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetStatusRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                return new $root.dnd.v1.GetStatusRequest();
            };

            GetStatusRequest.toObject = function () {
                return {};
            };

            GetStatusRequest.prototype.toJSON = function() {
                return GetStatusRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetStatusRequest;
        })();

        v1.GetStatusResponse = (function() {

            const GetStatusResponse = function (properties) {
                this.issues = [];
                this.tasks = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetStatusResponse.prototype.inSyncPartitions = $util.newBuffer([]);
            GetStatusResponse.prototype.keyCount = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            GetStatusResponse.prototype.pendingPartitions = 0;
            GetStatusResponse.prototype.issues = $util.emptyArray;
            GetStatusResponse.prototype.readsPerSecond = 0;
            GetStatusResponse.prototype.writesPerSecond = 0;
            GetStatusResponse.prototype.diskUsedBytes = null;
            GetStatusResponse.prototype.diskAvailableBytes = null;
            GetStatusResponse.prototype.credentials = null;
            GetStatusResponse.prototype.tasks = $util.emptyArray;
            GetStatusResponse.prototype.tombstoneCount = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            GetStatusResponse.prototype.diskReserveBytes = null;
            GetStatusResponse.prototype.cache = null;
            GetStatusResponse.prototype.purgingPartitions = 0;
            GetStatusResponse.prototype.degraded = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_diskUsedBytes", {
                get: $util.oneOfGetter($oneOfFields = ["diskUsedBytes"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_diskAvailableBytes", {
                get: $util.oneOfGetter($oneOfFields = ["diskAvailableBytes"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_credentials", {
                get: $util.oneOfGetter($oneOfFields = ["credentials"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_diskReserveBytes", {
                get: $util.oneOfGetter($oneOfFields = ["diskReserveBytes"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_cache", {
                get: $util.oneOfGetter($oneOfFields = ["cache"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetStatusResponse.prototype, "_degraded", {
                get: $util.oneOfGetter($oneOfFields = ["degraded"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            GetStatusResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions") && message.inSyncPartitions.length)
                    writer.uint32(10).bytes(message.inSyncPartitions);
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount") && (typeof message.keyCount === "object" ? message.keyCount.low || message.keyCount.high : message.keyCount !== 0))
                    writer.uint32(16).uint64(message.keyCount);
                if (message.pendingPartitions != null && $Object.hasOwnProperty.call(message, "pendingPartitions") && message.pendingPartitions !== 0)
                    writer.uint32(24).uint32(message.pendingPartitions);
                if (message.issues != null && message.issues.length)
                    for (let i = 0; i < message.issues.length; ++i)
                        $root.dnd.v1.Issue.encode(message.issues[i], writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.readsPerSecond != null && $Object.hasOwnProperty.call(message, "readsPerSecond") && !$Object.is(message.readsPerSecond, 0))
                    writer.uint32(41).double(message.readsPerSecond);
                if (message.writesPerSecond != null && $Object.hasOwnProperty.call(message, "writesPerSecond") && !$Object.is(message.writesPerSecond, 0))
                    writer.uint32(49).double(message.writesPerSecond);
                if (message.diskUsedBytes != null && $Object.hasOwnProperty.call(message, "diskUsedBytes"))
                    writer.uint32(56).uint64(message.diskUsedBytes);
                if (message.diskAvailableBytes != null && $Object.hasOwnProperty.call(message, "diskAvailableBytes"))
                    writer.uint32(64).uint64(message.diskAvailableBytes);
                if (message.credentials != null && $Object.hasOwnProperty.call(message, "credentials"))
                    $root.dnd.v1.CredentialStatus.encode(message.credentials, writer.uint32(74).fork(), _depth + 1).ldelim();
                if (message.tasks != null && message.tasks.length)
                    for (let i = 0; i < message.tasks.length; ++i)
                        $root.dnd.v1.TaskProgress.encode(message.tasks[i], writer.uint32(82).fork(), _depth + 1).ldelim();
                if (message.tombstoneCount != null && $Object.hasOwnProperty.call(message, "tombstoneCount") && (typeof message.tombstoneCount === "object" ? message.tombstoneCount.low || message.tombstoneCount.high : message.tombstoneCount !== 0))
                    writer.uint32(88).uint64(message.tombstoneCount);
                if (message.diskReserveBytes != null && $Object.hasOwnProperty.call(message, "diskReserveBytes"))
                    writer.uint32(96).uint64(message.diskReserveBytes);
                if (message.cache != null && $Object.hasOwnProperty.call(message, "cache"))
                    $root.dnd.v1.CacheStatus.encode(message.cache, writer.uint32(106).fork(), _depth + 1).ldelim();
                if (message.purgingPartitions != null && $Object.hasOwnProperty.call(message, "purgingPartitions") && message.purgingPartitions !== 0)
                    writer.uint32(112).uint32(message.purgingPartitions);
                if (message.degraded != null && $Object.hasOwnProperty.call(message, "degraded"))
                    $root.dnd.v1.DegradedRequests.encode(message.degraded, writer.uint32(122).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetStatusResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetStatusResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.inSyncPartitions = value;
                            else
                                delete message.inSyncPartitions;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.keyCount = value;
                            else
                                delete message.keyCount;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.pendingPartitions = value;
                            else
                                delete message.pendingPartitions;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if (!(message.issues && message.issues.length))
                                message.issues = [];
                            message.issues.push($root.dnd.v1.Issue.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 5: {
                            if (wireType !== 1)
                                break;
                            if (!$Object.is(value = reader.double(), 0))
                                message.readsPerSecond = value;
                            else
                                delete message.readsPerSecond;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 1)
                                break;
                            if (!$Object.is(value = reader.double(), 0))
                                message.writesPerSecond = value;
                            else
                                delete message.writesPerSecond;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            message.diskUsedBytes = reader.uint64();
                            message._diskUsedBytes = "diskUsedBytes";
                            continue;
                        }
                    case 8: {
                            if (wireType !== 0)
                                break;
                            message.diskAvailableBytes = reader.uint64();
                            message._diskAvailableBytes = "diskAvailableBytes";
                            continue;
                        }
                    case 9: {
                            if (wireType !== 2)
                                break;
                            message.credentials = $root.dnd.v1.CredentialStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.credentials);
                            message._credentials = "credentials";
                            continue;
                        }
                    case 10: {
                            if (wireType !== 2)
                                break;
                            if (!(message.tasks && message.tasks.length))
                                message.tasks = [];
                            message.tasks.push($root.dnd.v1.TaskProgress.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 11: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.tombstoneCount = value;
                            else
                                delete message.tombstoneCount;
                            continue;
                        }
                    case 12: {
                            if (wireType !== 0)
                                break;
                            message.diskReserveBytes = reader.uint64();
                            message._diskReserveBytes = "diskReserveBytes";
                            continue;
                        }
                    case 13: {
                            if (wireType !== 2)
                                break;
                            message.cache = $root.dnd.v1.CacheStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.cache);
                            message._cache = "cache";
                            continue;
                        }
                    case 14: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.purgingPartitions = value;
                            else
                                delete message.purgingPartitions;
                            continue;
                        }
                    case 15: {
                            if (wireType !== 2)
                                break;
                            message.degraded = $root.dnd.v1.DegradedRequests.decode(reader, reader.size(), $undefined, _depth + 1, message.degraded);
                            message._degraded = "degraded";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetStatusResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetStatusResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetStatusResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.GetStatusResponse();
                if (object.inSyncPartitions != null)
                    if (object.inSyncPartitions.length)
                        if (typeof object.inSyncPartitions === "string")
                            $util.base64.decode(object.inSyncPartitions, message.inSyncPartitions = $util.newBuffer($util.base64.length(object.inSyncPartitions)), 0);
                        else if (object.inSyncPartitions.length >= 0)
                            message.inSyncPartitions = object.inSyncPartitions;
                if (object.keyCount != null)
                    if (typeof object.keyCount === "object" ? object.keyCount.low || object.keyCount.high : $Number(object.keyCount) !== 0)
                        if ($util.Long)
                            message.keyCount = $util.Long.fromValue(object.keyCount, true);
                        else if (typeof object.keyCount === "string")
                            message.keyCount = $parseInt(object.keyCount, 10);
                        else if (typeof object.keyCount === "number")
                            message.keyCount = object.keyCount;
                        else if (typeof object.keyCount === "object")
                            message.keyCount = new $util.LongBits(object.keyCount.low >>> 0, object.keyCount.high >>> 0).toNumber(true);
                if (object.pendingPartitions != null)
                    if ($Number(object.pendingPartitions) !== 0)
                        message.pendingPartitions = object.pendingPartitions >>> 0;
                if (object.issues) {
                    if (!$Array.isArray(object.issues))
                        throw $TypeError(".dnd.v1.GetStatusResponse.issues: array expected");
                    message.issues = $Array(object.issues.length);
                    for (let i = 0; i < object.issues.length; ++i) {
                        if (!$util.isObject(object.issues[i]))
                            throw $TypeError(".dnd.v1.GetStatusResponse.issues: object expected");
                        message.issues[i] = $root.dnd.v1.Issue.fromObject(object.issues[i], _depth + 1);
                    }
                }
                if (object.readsPerSecond != null)
                    if (!$Object.is($Number(object.readsPerSecond), 0))
                        message.readsPerSecond = $Number(object.readsPerSecond);
                if (object.writesPerSecond != null)
                    if (!$Object.is($Number(object.writesPerSecond), 0))
                        message.writesPerSecond = $Number(object.writesPerSecond);
                if (object.diskUsedBytes != null)
                    if ($util.Long)
                        message.diskUsedBytes = $util.Long.fromValue(object.diskUsedBytes, true);
                    else if (typeof object.diskUsedBytes === "string")
                        message.diskUsedBytes = $parseInt(object.diskUsedBytes, 10);
                    else if (typeof object.diskUsedBytes === "number")
                        message.diskUsedBytes = object.diskUsedBytes;
                    else if (typeof object.diskUsedBytes === "object")
                        message.diskUsedBytes = new $util.LongBits(object.diskUsedBytes.low >>> 0, object.diskUsedBytes.high >>> 0).toNumber(true);
                if (object.diskAvailableBytes != null)
                    if ($util.Long)
                        message.diskAvailableBytes = $util.Long.fromValue(object.diskAvailableBytes, true);
                    else if (typeof object.diskAvailableBytes === "string")
                        message.diskAvailableBytes = $parseInt(object.diskAvailableBytes, 10);
                    else if (typeof object.diskAvailableBytes === "number")
                        message.diskAvailableBytes = object.diskAvailableBytes;
                    else if (typeof object.diskAvailableBytes === "object")
                        message.diskAvailableBytes = new $util.LongBits(object.diskAvailableBytes.low >>> 0, object.diskAvailableBytes.high >>> 0).toNumber(true);
                if (object.credentials != null) {
                    if (!$util.isObject(object.credentials))
                        throw $TypeError(".dnd.v1.GetStatusResponse.credentials: object expected");
                    message.credentials = $root.dnd.v1.CredentialStatus.fromObject(object.credentials, _depth + 1);
                }
                if (object.tasks) {
                    if (!$Array.isArray(object.tasks))
                        throw $TypeError(".dnd.v1.GetStatusResponse.tasks: array expected");
                    message.tasks = $Array(object.tasks.length);
                    for (let i = 0; i < object.tasks.length; ++i) {
                        if (!$util.isObject(object.tasks[i]))
                            throw $TypeError(".dnd.v1.GetStatusResponse.tasks: object expected");
                        message.tasks[i] = $root.dnd.v1.TaskProgress.fromObject(object.tasks[i], _depth + 1);
                    }
                }
                if (object.tombstoneCount != null)
                    if (typeof object.tombstoneCount === "object" ? object.tombstoneCount.low || object.tombstoneCount.high : $Number(object.tombstoneCount) !== 0)
                        if ($util.Long)
                            message.tombstoneCount = $util.Long.fromValue(object.tombstoneCount, true);
                        else if (typeof object.tombstoneCount === "string")
                            message.tombstoneCount = $parseInt(object.tombstoneCount, 10);
                        else if (typeof object.tombstoneCount === "number")
                            message.tombstoneCount = object.tombstoneCount;
                        else if (typeof object.tombstoneCount === "object")
                            message.tombstoneCount = new $util.LongBits(object.tombstoneCount.low >>> 0, object.tombstoneCount.high >>> 0).toNumber(true);
                if (object.diskReserveBytes != null)
                    if ($util.Long)
                        message.diskReserveBytes = $util.Long.fromValue(object.diskReserveBytes, true);
                    else if (typeof object.diskReserveBytes === "string")
                        message.diskReserveBytes = $parseInt(object.diskReserveBytes, 10);
                    else if (typeof object.diskReserveBytes === "number")
                        message.diskReserveBytes = object.diskReserveBytes;
                    else if (typeof object.diskReserveBytes === "object")
                        message.diskReserveBytes = new $util.LongBits(object.diskReserveBytes.low >>> 0, object.diskReserveBytes.high >>> 0).toNumber(true);
                if (object.cache != null) {
                    if (!$util.isObject(object.cache))
                        throw $TypeError(".dnd.v1.GetStatusResponse.cache: object expected");
                    message.cache = $root.dnd.v1.CacheStatus.fromObject(object.cache, _depth + 1);
                }
                if (object.purgingPartitions != null)
                    if ($Number(object.purgingPartitions) !== 0)
                        message.purgingPartitions = object.purgingPartitions >>> 0;
                if (object.degraded != null) {
                    if (!$util.isObject(object.degraded))
                        throw $TypeError(".dnd.v1.GetStatusResponse.degraded: object expected");
                    message.degraded = $root.dnd.v1.DegradedRequests.fromObject(object.degraded, _depth + 1);
                }
                return message;
            };

            GetStatusResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.issues = [];
                    object.tasks = [];
                }
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.inSyncPartitions = "";
                    else {
                        object.inSyncPartitions = [];
                        if (options.bytes !== $Array)
                            object.inSyncPartitions = $util.newBuffer(object.inSyncPartitions);
                    }
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.keyCount = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.keyCount = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.pendingPartitions = 0;
                    object.readsPerSecond = 0;
                    object.writesPerSecond = 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.tombstoneCount = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.tombstoneCount = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.purgingPartitions = 0;
                }
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions"))
                    object.inSyncPartitions = options.bytes === $String ? $util.base64.encode(message.inSyncPartitions, 0, message.inSyncPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.inSyncPartitions) : message.inSyncPartitions;
                if (message.keyCount != null && $Object.hasOwnProperty.call(message, "keyCount"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.keyCount = typeof message.keyCount === "number" ? $BigInt(message.keyCount) : $util.Long.fromBits(message.keyCount.low >>> 0, message.keyCount.high >>> 0, true).toBigInt();
                    else if (typeof message.keyCount === "number")
                        object.keyCount = options.longs === $String ? $String(message.keyCount) : message.keyCount;
                    else
                        object.keyCount = options.longs === $String ? $util.Long.prototype.toString.call(message.keyCount) : options.longs === $Number ? new $util.LongBits(message.keyCount.low >>> 0, message.keyCount.high >>> 0).toNumber(true) : message.keyCount;
                if (message.pendingPartitions != null && $Object.hasOwnProperty.call(message, "pendingPartitions"))
                    object.pendingPartitions = message.pendingPartitions;
                if (message.issues && message.issues.length) {
                    object.issues = $Array(message.issues.length);
                    for (let j = 0; j < message.issues.length; ++j)
                        object.issues[j] = $root.dnd.v1.Issue.toObject(message.issues[j], options, _depth + 1);
                }
                if (message.readsPerSecond != null && $Object.hasOwnProperty.call(message, "readsPerSecond"))
                    object.readsPerSecond = options.json && !$isFinite(message.readsPerSecond) ? $String(message.readsPerSecond) : message.readsPerSecond;
                if (message.writesPerSecond != null && $Object.hasOwnProperty.call(message, "writesPerSecond"))
                    object.writesPerSecond = options.json && !$isFinite(message.writesPerSecond) ? $String(message.writesPerSecond) : message.writesPerSecond;
                if (message.diskUsedBytes != null && $Object.hasOwnProperty.call(message, "diskUsedBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.diskUsedBytes = typeof message.diskUsedBytes === "number" ? $BigInt(message.diskUsedBytes) : $util.Long.fromBits(message.diskUsedBytes.low >>> 0, message.diskUsedBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.diskUsedBytes === "number")
                        object.diskUsedBytes = options.longs === $String ? $String(message.diskUsedBytes) : message.diskUsedBytes;
                    else
                        object.diskUsedBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.diskUsedBytes) : options.longs === $Number ? new $util.LongBits(message.diskUsedBytes.low >>> 0, message.diskUsedBytes.high >>> 0).toNumber(true) : message.diskUsedBytes;
                if (message.diskAvailableBytes != null && $Object.hasOwnProperty.call(message, "diskAvailableBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.diskAvailableBytes = typeof message.diskAvailableBytes === "number" ? $BigInt(message.diskAvailableBytes) : $util.Long.fromBits(message.diskAvailableBytes.low >>> 0, message.diskAvailableBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.diskAvailableBytes === "number")
                        object.diskAvailableBytes = options.longs === $String ? $String(message.diskAvailableBytes) : message.diskAvailableBytes;
                    else
                        object.diskAvailableBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.diskAvailableBytes) : options.longs === $Number ? new $util.LongBits(message.diskAvailableBytes.low >>> 0, message.diskAvailableBytes.high >>> 0).toNumber(true) : message.diskAvailableBytes;
                if (message.credentials != null && $Object.hasOwnProperty.call(message, "credentials"))
                    object.credentials = $root.dnd.v1.CredentialStatus.toObject(message.credentials, options, _depth + 1);
                if (message.tasks && message.tasks.length) {
                    object.tasks = $Array(message.tasks.length);
                    for (let j = 0; j < message.tasks.length; ++j)
                        object.tasks[j] = $root.dnd.v1.TaskProgress.toObject(message.tasks[j], options, _depth + 1);
                }
                if (message.tombstoneCount != null && $Object.hasOwnProperty.call(message, "tombstoneCount"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.tombstoneCount = typeof message.tombstoneCount === "number" ? $BigInt(message.tombstoneCount) : $util.Long.fromBits(message.tombstoneCount.low >>> 0, message.tombstoneCount.high >>> 0, true).toBigInt();
                    else if (typeof message.tombstoneCount === "number")
                        object.tombstoneCount = options.longs === $String ? $String(message.tombstoneCount) : message.tombstoneCount;
                    else
                        object.tombstoneCount = options.longs === $String ? $util.Long.prototype.toString.call(message.tombstoneCount) : options.longs === $Number ? new $util.LongBits(message.tombstoneCount.low >>> 0, message.tombstoneCount.high >>> 0).toNumber(true) : message.tombstoneCount;
                if (message.diskReserveBytes != null && $Object.hasOwnProperty.call(message, "diskReserveBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.diskReserveBytes = typeof message.diskReserveBytes === "number" ? $BigInt(message.diskReserveBytes) : $util.Long.fromBits(message.diskReserveBytes.low >>> 0, message.diskReserveBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.diskReserveBytes === "number")
                        object.diskReserveBytes = options.longs === $String ? $String(message.diskReserveBytes) : message.diskReserveBytes;
                    else
                        object.diskReserveBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.diskReserveBytes) : options.longs === $Number ? new $util.LongBits(message.diskReserveBytes.low >>> 0, message.diskReserveBytes.high >>> 0).toNumber(true) : message.diskReserveBytes;
                if (message.cache != null && $Object.hasOwnProperty.call(message, "cache"))
                    object.cache = $root.dnd.v1.CacheStatus.toObject(message.cache, options, _depth + 1);
                if (message.purgingPartitions != null && $Object.hasOwnProperty.call(message, "purgingPartitions"))
                    object.purgingPartitions = message.purgingPartitions;
                if (message.degraded != null && $Object.hasOwnProperty.call(message, "degraded"))
                    object.degraded = $root.dnd.v1.DegradedRequests.toObject(message.degraded, options, _depth + 1);
                return object;
            };

            GetStatusResponse.prototype.toJSON = function() {
                return GetStatusResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetStatusResponse;
        })();

        v1.DegradedRequests = (function() {

            const DegradedRequests = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            DegradedRequests.prototype.count = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            DegradedRequests.prototype.latestAgeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            DegradedRequests.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.count != null && $Object.hasOwnProperty.call(message, "count") && (typeof message.count === "object" ? message.count.low || message.count.high : message.count !== 0))
                    writer.uint32(8).uint64(message.count);
                if (message.latestAgeMs != null && $Object.hasOwnProperty.call(message, "latestAgeMs") && (typeof message.latestAgeMs === "object" ? message.latestAgeMs.low || message.latestAgeMs.high : message.latestAgeMs !== 0))
                    writer.uint32(16).uint64(message.latestAgeMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            DegradedRequests.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.DegradedRequests();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.count = value;
                            else
                                delete message.count;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.latestAgeMs = value;
                            else
                                delete message.latestAgeMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            DegradedRequests.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.DegradedRequests)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.DegradedRequests: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.DegradedRequests();
                if (object.count != null)
                    if (typeof object.count === "object" ? object.count.low || object.count.high : $Number(object.count) !== 0)
                        if ($util.Long)
                            message.count = $util.Long.fromValue(object.count, true);
                        else if (typeof object.count === "string")
                            message.count = $parseInt(object.count, 10);
                        else if (typeof object.count === "number")
                            message.count = object.count;
                        else if (typeof object.count === "object")
                            message.count = new $util.LongBits(object.count.low >>> 0, object.count.high >>> 0).toNumber(true);
                if (object.latestAgeMs != null)
                    if (typeof object.latestAgeMs === "object" ? object.latestAgeMs.low || object.latestAgeMs.high : $Number(object.latestAgeMs) !== 0)
                        if ($util.Long)
                            message.latestAgeMs = $util.Long.fromValue(object.latestAgeMs, true);
                        else if (typeof object.latestAgeMs === "string")
                            message.latestAgeMs = $parseInt(object.latestAgeMs, 10);
                        else if (typeof object.latestAgeMs === "number")
                            message.latestAgeMs = object.latestAgeMs;
                        else if (typeof object.latestAgeMs === "object")
                            message.latestAgeMs = new $util.LongBits(object.latestAgeMs.low >>> 0, object.latestAgeMs.high >>> 0).toNumber(true);
                return message;
            };

            DegradedRequests.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.count = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.count = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.latestAgeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.latestAgeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.count = typeof message.count === "number" ? $BigInt(message.count) : $util.Long.fromBits(message.count.low >>> 0, message.count.high >>> 0, true).toBigInt();
                    else if (typeof message.count === "number")
                        object.count = options.longs === $String ? $String(message.count) : message.count;
                    else
                        object.count = options.longs === $String ? $util.Long.prototype.toString.call(message.count) : options.longs === $Number ? new $util.LongBits(message.count.low >>> 0, message.count.high >>> 0).toNumber(true) : message.count;
                if (message.latestAgeMs != null && $Object.hasOwnProperty.call(message, "latestAgeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.latestAgeMs = typeof message.latestAgeMs === "number" ? $BigInt(message.latestAgeMs) : $util.Long.fromBits(message.latestAgeMs.low >>> 0, message.latestAgeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.latestAgeMs === "number")
                        object.latestAgeMs = options.longs === $String ? $String(message.latestAgeMs) : message.latestAgeMs;
                    else
                        object.latestAgeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.latestAgeMs) : options.longs === $Number ? new $util.LongBits(message.latestAgeMs.low >>> 0, message.latestAgeMs.high >>> 0).toNumber(true) : message.latestAgeMs;
                return object;
            };

            DegradedRequests.prototype.toJSON = function() {
                return DegradedRequests.toObject(this, $protobuf.util.toJSONOptions);
            };

            return DegradedRequests;
        })();

        v1.CacheStatus = (function() {

            const CacheStatus = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CacheStatus.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            CacheStatus.prototype.limitBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            CacheStatus.prototype.full = false;
            CacheStatus.prototype.hitRatio = null;
            CacheStatus.prototype.largeMissRatio = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CacheStatus.prototype, "_hitRatio", {
                get: $util.oneOfGetter($oneOfFields = ["hitRatio"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CacheStatus.prototype, "_largeMissRatio", {
                get: $util.oneOfGetter($oneOfFields = ["largeMissRatio"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CacheStatus.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
                    writer.uint32(8).uint64(message.sizeBytes);
                if (message.limitBytes != null && $Object.hasOwnProperty.call(message, "limitBytes") && (typeof message.limitBytes === "object" ? message.limitBytes.low || message.limitBytes.high : message.limitBytes !== 0))
                    writer.uint32(16).uint64(message.limitBytes);
                if (message.full != null && $Object.hasOwnProperty.call(message, "full") && message.full !== false)
                    writer.uint32(24).bool(message.full);
                if (message.hitRatio != null && $Object.hasOwnProperty.call(message, "hitRatio"))
                    writer.uint32(33).double(message.hitRatio);
                if (message.largeMissRatio != null && $Object.hasOwnProperty.call(message, "largeMissRatio"))
                    writer.uint32(41).double(message.largeMissRatio);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CacheStatus.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CacheStatus();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.sizeBytes = value;
                            else
                                delete message.sizeBytes;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.limitBytes = value;
                            else
                                delete message.limitBytes;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.full = value;
                            else
                                delete message.full;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 1)
                                break;
                            message.hitRatio = reader.double();
                            message._hitRatio = "hitRatio";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 1)
                                break;
                            message.largeMissRatio = reader.double();
                            message._largeMissRatio = "largeMissRatio";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CacheStatus.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CacheStatus)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CacheStatus: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CacheStatus();
                if (object.sizeBytes != null)
                    if (typeof object.sizeBytes === "object" ? object.sizeBytes.low || object.sizeBytes.high : $Number(object.sizeBytes) !== 0)
                        if ($util.Long)
                            message.sizeBytes = $util.Long.fromValue(object.sizeBytes, true);
                        else if (typeof object.sizeBytes === "string")
                            message.sizeBytes = $parseInt(object.sizeBytes, 10);
                        else if (typeof object.sizeBytes === "number")
                            message.sizeBytes = object.sizeBytes;
                        else if (typeof object.sizeBytes === "object")
                            message.sizeBytes = new $util.LongBits(object.sizeBytes.low >>> 0, object.sizeBytes.high >>> 0).toNumber(true);
                if (object.limitBytes != null)
                    if (typeof object.limitBytes === "object" ? object.limitBytes.low || object.limitBytes.high : $Number(object.limitBytes) !== 0)
                        if ($util.Long)
                            message.limitBytes = $util.Long.fromValue(object.limitBytes, true);
                        else if (typeof object.limitBytes === "string")
                            message.limitBytes = $parseInt(object.limitBytes, 10);
                        else if (typeof object.limitBytes === "number")
                            message.limitBytes = object.limitBytes;
                        else if (typeof object.limitBytes === "object")
                            message.limitBytes = new $util.LongBits(object.limitBytes.low >>> 0, object.limitBytes.high >>> 0).toNumber(true);
                if (object.full != null)
                    if (object.full)
                        message.full = $Boolean(object.full);
                if (object.hitRatio != null)
                    message.hitRatio = $Number(object.hitRatio);
                if (object.largeMissRatio != null)
                    message.largeMissRatio = $Number(object.largeMissRatio);
                return message;
            };

            CacheStatus.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.limitBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.limitBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.full = false;
                }
                if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.sizeBytes === "number")
                        object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
                    else
                        object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
                if (message.limitBytes != null && $Object.hasOwnProperty.call(message, "limitBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.limitBytes = typeof message.limitBytes === "number" ? $BigInt(message.limitBytes) : $util.Long.fromBits(message.limitBytes.low >>> 0, message.limitBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.limitBytes === "number")
                        object.limitBytes = options.longs === $String ? $String(message.limitBytes) : message.limitBytes;
                    else
                        object.limitBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.limitBytes) : options.longs === $Number ? new $util.LongBits(message.limitBytes.low >>> 0, message.limitBytes.high >>> 0).toNumber(true) : message.limitBytes;
                if (message.full != null && $Object.hasOwnProperty.call(message, "full"))
                    object.full = message.full;
                if (message.hitRatio != null && $Object.hasOwnProperty.call(message, "hitRatio"))
                    object.hitRatio = options.json && !$isFinite(message.hitRatio) ? $String(message.hitRatio) : message.hitRatio;
                if (message.largeMissRatio != null && $Object.hasOwnProperty.call(message, "largeMissRatio"))
                    object.largeMissRatio = options.json && !$isFinite(message.largeMissRatio) ? $String(message.largeMissRatio) : message.largeMissRatio;
                return object;
            };

            CacheStatus.prototype.toJSON = function() {
                return CacheStatus.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CacheStatus;
        })();

        v1.GetActivityRequest = (function() {

            const GetActivityRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetActivityRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetActivityRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetActivityRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    reader.skipType(tag & 7, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetActivityRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetActivityRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetActivityRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                return new $root.dnd.v1.GetActivityRequest();
            };

            GetActivityRequest.toObject = function () {
                return {};
            };

            GetActivityRequest.prototype.toJSON = function() {
                return GetActivityRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetActivityRequest;
        })();

        v1.GetActivityResponse = (function() {

            const GetActivityResponse = function (properties) {
                this.reads = [];
                this.writes = [];
                this.slowOperations = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetActivityResponse.prototype.reads = $util.emptyArray;
            GetActivityResponse.prototype.writes = $util.emptyArray;
            GetActivityResponse.prototype.slowOperations = $util.emptyArray;
            GetActivityResponse.prototype.cache = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(GetActivityResponse.prototype, "_cache", {
                get: $util.oneOfGetter($oneOfFields = ["cache"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            GetActivityResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.reads != null && message.reads.length)
                    for (let i = 0; i < message.reads.length; ++i)
                        $root.dnd.v1.KeyUse.encode(message.reads[i], writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.writes != null && message.writes.length)
                    for (let i = 0; i < message.writes.length; ++i)
                        $root.dnd.v1.KeyUse.encode(message.writes[i], writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.slowOperations != null && message.slowOperations.length)
                    for (let i = 0; i < message.slowOperations.length; ++i)
                        $root.dnd.v1.SlowOperation.encode(message.slowOperations[i], writer.uint32(26).fork(), _depth + 1).ldelim();
                if (message.cache != null && $Object.hasOwnProperty.call(message, "cache"))
                    $root.dnd.v1.CacheStatus.encode(message.cache, writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetActivityResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetActivityResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.reads && message.reads.length))
                                message.reads = [];
                            message.reads.push($root.dnd.v1.KeyUse.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if (!(message.writes && message.writes.length))
                                message.writes = [];
                            message.writes.push($root.dnd.v1.KeyUse.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if (!(message.slowOperations && message.slowOperations.length))
                                message.slowOperations = [];
                            message.slowOperations.push($root.dnd.v1.SlowOperation.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.cache = $root.dnd.v1.CacheStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.cache);
                            message._cache = "cache";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetActivityResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetActivityResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetActivityResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.GetActivityResponse();
                if (object.reads) {
                    if (!$Array.isArray(object.reads))
                        throw $TypeError(".dnd.v1.GetActivityResponse.reads: array expected");
                    message.reads = $Array(object.reads.length);
                    for (let i = 0; i < object.reads.length; ++i) {
                        if (!$util.isObject(object.reads[i]))
                            throw $TypeError(".dnd.v1.GetActivityResponse.reads: object expected");
                        message.reads[i] = $root.dnd.v1.KeyUse.fromObject(object.reads[i], _depth + 1);
                    }
                }
                if (object.writes) {
                    if (!$Array.isArray(object.writes))
                        throw $TypeError(".dnd.v1.GetActivityResponse.writes: array expected");
                    message.writes = $Array(object.writes.length);
                    for (let i = 0; i < object.writes.length; ++i) {
                        if (!$util.isObject(object.writes[i]))
                            throw $TypeError(".dnd.v1.GetActivityResponse.writes: object expected");
                        message.writes[i] = $root.dnd.v1.KeyUse.fromObject(object.writes[i], _depth + 1);
                    }
                }
                if (object.slowOperations) {
                    if (!$Array.isArray(object.slowOperations))
                        throw $TypeError(".dnd.v1.GetActivityResponse.slowOperations: array expected");
                    message.slowOperations = $Array(object.slowOperations.length);
                    for (let i = 0; i < object.slowOperations.length; ++i) {
                        if (!$util.isObject(object.slowOperations[i]))
                            throw $TypeError(".dnd.v1.GetActivityResponse.slowOperations: object expected");
                        message.slowOperations[i] = $root.dnd.v1.SlowOperation.fromObject(object.slowOperations[i], _depth + 1);
                    }
                }
                if (object.cache != null) {
                    if (!$util.isObject(object.cache))
                        throw $TypeError(".dnd.v1.GetActivityResponse.cache: object expected");
                    message.cache = $root.dnd.v1.CacheStatus.fromObject(object.cache, _depth + 1);
                }
                return message;
            };

            GetActivityResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.reads = [];
                    object.writes = [];
                    object.slowOperations = [];
                }
                if (message.reads && message.reads.length) {
                    object.reads = $Array(message.reads.length);
                    for (let j = 0; j < message.reads.length; ++j)
                        object.reads[j] = $root.dnd.v1.KeyUse.toObject(message.reads[j], options, _depth + 1);
                }
                if (message.writes && message.writes.length) {
                    object.writes = $Array(message.writes.length);
                    for (let j = 0; j < message.writes.length; ++j)
                        object.writes[j] = $root.dnd.v1.KeyUse.toObject(message.writes[j], options, _depth + 1);
                }
                if (message.slowOperations && message.slowOperations.length) {
                    object.slowOperations = $Array(message.slowOperations.length);
                    for (let j = 0; j < message.slowOperations.length; ++j)
                        object.slowOperations[j] = $root.dnd.v1.SlowOperation.toObject(message.slowOperations[j], options, _depth + 1);
                }
                if (message.cache != null && $Object.hasOwnProperty.call(message, "cache"))
                    object.cache = $root.dnd.v1.CacheStatus.toObject(message.cache, options, _depth + 1);
                return object;
            };

            GetActivityResponse.prototype.toJSON = function() {
                return GetActivityResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetActivityResponse;
        })();

        v1.KeyUse = (function() {

            const KeyUse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            KeyUse.prototype.key = "";
            KeyUse.prototype.count = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            KeyUse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
                    writer.uint32(10).string(message.key);
                if (message.count != null && $Object.hasOwnProperty.call(message, "count") && (typeof message.count === "object" ? message.count.low || message.count.high : message.count !== 0))
                    writer.uint32(16).uint64(message.count);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            KeyUse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.KeyUse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.key = value;
                            else
                                delete message.key;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.count = value;
                            else
                                delete message.count;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            KeyUse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.KeyUse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.KeyUse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.KeyUse();
                if (object.key != null)
                    if (typeof object.key !== "string" || object.key.length)
                        message.key = $String(object.key);
                if (object.count != null)
                    if (typeof object.count === "object" ? object.count.low || object.count.high : $Number(object.count) !== 0)
                        if ($util.Long)
                            message.count = $util.Long.fromValue(object.count, true);
                        else if (typeof object.count === "string")
                            message.count = $parseInt(object.count, 10);
                        else if (typeof object.count === "number")
                            message.count = object.count;
                        else if (typeof object.count === "object")
                            message.count = new $util.LongBits(object.count.low >>> 0, object.count.high >>> 0).toNumber(true);
                return message;
            };

            KeyUse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.key = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.count = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.count = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.count = typeof message.count === "number" ? $BigInt(message.count) : $util.Long.fromBits(message.count.low >>> 0, message.count.high >>> 0, true).toBigInt();
                    else if (typeof message.count === "number")
                        object.count = options.longs === $String ? $String(message.count) : message.count;
                    else
                        object.count = options.longs === $String ? $util.Long.prototype.toString.call(message.count) : options.longs === $Number ? new $util.LongBits(message.count.low >>> 0, message.count.high >>> 0).toNumber(true) : message.count;
                return object;
            };

            KeyUse.prototype.toJSON = function() {
                return KeyUse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return KeyUse;
        })();

        v1.SlowOperation = (function() {

            const SlowOperation = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            SlowOperation.prototype.timeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            SlowOperation.prototype.api = "";
            SlowOperation.prototype.command = "";
            SlowOperation.prototype.key = null;
            SlowOperation.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            SlowOperation.prototype.client = "";
            SlowOperation.prototype.durationMs = 0;
            SlowOperation.prototype.queuedMs = 0;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(SlowOperation.prototype, "_key", {
                get: $util.oneOfGetter($oneOfFields = ["key"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            SlowOperation.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs") && (typeof message.timeMs === "object" ? message.timeMs.low || message.timeMs.high : message.timeMs !== 0))
                    writer.uint32(8).uint64(message.timeMs);
                if (message.api != null && $Object.hasOwnProperty.call(message, "api") && message.api !== "")
                    writer.uint32(18).string(message.api);
                if (message.command != null && $Object.hasOwnProperty.call(message, "command") && message.command !== "")
                    writer.uint32(26).string(message.command);
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    writer.uint32(34).string(message.key);
                if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
                    writer.uint32(40).uint64(message.sizeBytes);
                if (message.client != null && $Object.hasOwnProperty.call(message, "client") && message.client !== "")
                    writer.uint32(50).string(message.client);
                if (message.durationMs != null && $Object.hasOwnProperty.call(message, "durationMs") && !$Object.is(message.durationMs, 0))
                    writer.uint32(57).double(message.durationMs);
                if (message.queuedMs != null && $Object.hasOwnProperty.call(message, "queuedMs") && !$Object.is(message.queuedMs, 0))
                    writer.uint32(65).double(message.queuedMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            SlowOperation.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.SlowOperation();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.timeMs = value;
                            else
                                delete message.timeMs;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.api = value;
                            else
                                delete message.api;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.command = value;
                            else
                                delete message.command;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            message.key = reader.stringVerify();
                            message._key = "key";
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.sizeBytes = value;
                            else
                                delete message.sizeBytes;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.client = value;
                            else
                                delete message.client;
                            continue;
                        }
                    case 7: {
                            if (wireType !== 1)
                                break;
                            if (!$Object.is(value = reader.double(), 0))
                                message.durationMs = value;
                            else
                                delete message.durationMs;
                            continue;
                        }
                    case 8: {
                            if (wireType !== 1)
                                break;
                            if (!$Object.is(value = reader.double(), 0))
                                message.queuedMs = value;
                            else
                                delete message.queuedMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            SlowOperation.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.SlowOperation)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.SlowOperation: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.SlowOperation();
                if (object.timeMs != null)
                    if (typeof object.timeMs === "object" ? object.timeMs.low || object.timeMs.high : $Number(object.timeMs) !== 0)
                        if ($util.Long)
                            message.timeMs = $util.Long.fromValue(object.timeMs, true);
                        else if (typeof object.timeMs === "string")
                            message.timeMs = $parseInt(object.timeMs, 10);
                        else if (typeof object.timeMs === "number")
                            message.timeMs = object.timeMs;
                        else if (typeof object.timeMs === "object")
                            message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                if (object.api != null)
                    if (typeof object.api !== "string" || object.api.length)
                        message.api = $String(object.api);
                if (object.command != null)
                    if (typeof object.command !== "string" || object.command.length)
                        message.command = $String(object.command);
                if (object.key != null)
                    message.key = $String(object.key);
                if (object.sizeBytes != null)
                    if (typeof object.sizeBytes === "object" ? object.sizeBytes.low || object.sizeBytes.high : $Number(object.sizeBytes) !== 0)
                        if ($util.Long)
                            message.sizeBytes = $util.Long.fromValue(object.sizeBytes, true);
                        else if (typeof object.sizeBytes === "string")
                            message.sizeBytes = $parseInt(object.sizeBytes, 10);
                        else if (typeof object.sizeBytes === "number")
                            message.sizeBytes = object.sizeBytes;
                        else if (typeof object.sizeBytes === "object")
                            message.sizeBytes = new $util.LongBits(object.sizeBytes.low >>> 0, object.sizeBytes.high >>> 0).toNumber(true);
                if (object.client != null)
                    if (typeof object.client !== "string" || object.client.length)
                        message.client = $String(object.client);
                if (object.durationMs != null)
                    if (!$Object.is($Number(object.durationMs), 0))
                        message.durationMs = $Number(object.durationMs);
                if (object.queuedMs != null)
                    if (!$Object.is($Number(object.queuedMs), 0))
                        message.queuedMs = $Number(object.queuedMs);
                return message;
            };

            SlowOperation.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.timeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.timeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.api = "";
                    object.command = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.client = "";
                    object.durationMs = 0;
                    object.queuedMs = 0;
                }
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                if (message.api != null && $Object.hasOwnProperty.call(message, "api"))
                    object.api = message.api;
                if (message.command != null && $Object.hasOwnProperty.call(message, "command"))
                    object.command = message.command;
                if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
                    object.key = message.key;
                if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
                    else if (typeof message.sizeBytes === "number")
                        object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
                    else
                        object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
                if (message.client != null && $Object.hasOwnProperty.call(message, "client"))
                    object.client = message.client;
                if (message.durationMs != null && $Object.hasOwnProperty.call(message, "durationMs"))
                    object.durationMs = options.json && !$isFinite(message.durationMs) ? $String(message.durationMs) : message.durationMs;
                if (message.queuedMs != null && $Object.hasOwnProperty.call(message, "queuedMs"))
                    object.queuedMs = options.json && !$isFinite(message.queuedMs) ? $String(message.queuedMs) : message.queuedMs;
                return object;
            };

            SlowOperation.prototype.toJSON = function() {
                return SlowOperation.toObject(this, $protobuf.util.toJSONOptions);
            };

            return SlowOperation;
        })();

        v1.TaskProgress = (function() {

            const TaskProgress = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            TaskProgress.prototype.kind = "";
            TaskProgress.prototype.done = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            TaskProgress.prototype.total = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            TaskProgress.prototype.etaMs = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(TaskProgress.prototype, "_etaMs", {
                get: $util.oneOfGetter($oneOfFields = ["etaMs"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            TaskProgress.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.kind != null && $Object.hasOwnProperty.call(message, "kind") && message.kind !== "")
                    writer.uint32(10).string(message.kind);
                if (message.done != null && $Object.hasOwnProperty.call(message, "done") && (typeof message.done === "object" ? message.done.low || message.done.high : message.done !== 0))
                    writer.uint32(16).uint64(message.done);
                if (message.total != null && $Object.hasOwnProperty.call(message, "total") && (typeof message.total === "object" ? message.total.low || message.total.high : message.total !== 0))
                    writer.uint32(24).uint64(message.total);
                if (message.etaMs != null && $Object.hasOwnProperty.call(message, "etaMs"))
                    writer.uint32(32).uint64(message.etaMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            TaskProgress.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.TaskProgress();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.kind = value;
                            else
                                delete message.kind;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.done = value;
                            else
                                delete message.done;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.total = value;
                            else
                                delete message.total;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            message.etaMs = reader.uint64();
                            message._etaMs = "etaMs";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            TaskProgress.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.TaskProgress)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.TaskProgress: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.TaskProgress();
                if (object.kind != null)
                    if (typeof object.kind !== "string" || object.kind.length)
                        message.kind = $String(object.kind);
                if (object.done != null)
                    if (typeof object.done === "object" ? object.done.low || object.done.high : $Number(object.done) !== 0)
                        if ($util.Long)
                            message.done = $util.Long.fromValue(object.done, true);
                        else if (typeof object.done === "string")
                            message.done = $parseInt(object.done, 10);
                        else if (typeof object.done === "number")
                            message.done = object.done;
                        else if (typeof object.done === "object")
                            message.done = new $util.LongBits(object.done.low >>> 0, object.done.high >>> 0).toNumber(true);
                if (object.total != null)
                    if (typeof object.total === "object" ? object.total.low || object.total.high : $Number(object.total) !== 0)
                        if ($util.Long)
                            message.total = $util.Long.fromValue(object.total, true);
                        else if (typeof object.total === "string")
                            message.total = $parseInt(object.total, 10);
                        else if (typeof object.total === "number")
                            message.total = object.total;
                        else if (typeof object.total === "object")
                            message.total = new $util.LongBits(object.total.low >>> 0, object.total.high >>> 0).toNumber(true);
                if (object.etaMs != null)
                    if ($util.Long)
                        message.etaMs = $util.Long.fromValue(object.etaMs, true);
                    else if (typeof object.etaMs === "string")
                        message.etaMs = $parseInt(object.etaMs, 10);
                    else if (typeof object.etaMs === "number")
                        message.etaMs = object.etaMs;
                    else if (typeof object.etaMs === "object")
                        message.etaMs = new $util.LongBits(object.etaMs.low >>> 0, object.etaMs.high >>> 0).toNumber(true);
                return message;
            };

            TaskProgress.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.kind = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.done = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.done = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.total = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.total = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                }
                if (message.kind != null && $Object.hasOwnProperty.call(message, "kind"))
                    object.kind = message.kind;
                if (message.done != null && $Object.hasOwnProperty.call(message, "done"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.done = typeof message.done === "number" ? $BigInt(message.done) : $util.Long.fromBits(message.done.low >>> 0, message.done.high >>> 0, true).toBigInt();
                    else if (typeof message.done === "number")
                        object.done = options.longs === $String ? $String(message.done) : message.done;
                    else
                        object.done = options.longs === $String ? $util.Long.prototype.toString.call(message.done) : options.longs === $Number ? new $util.LongBits(message.done.low >>> 0, message.done.high >>> 0).toNumber(true) : message.done;
                if (message.total != null && $Object.hasOwnProperty.call(message, "total"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.total = typeof message.total === "number" ? $BigInt(message.total) : $util.Long.fromBits(message.total.low >>> 0, message.total.high >>> 0, true).toBigInt();
                    else if (typeof message.total === "number")
                        object.total = options.longs === $String ? $String(message.total) : message.total;
                    else
                        object.total = options.longs === $String ? $util.Long.prototype.toString.call(message.total) : options.longs === $Number ? new $util.LongBits(message.total.low >>> 0, message.total.high >>> 0).toNumber(true) : message.total;
                if (message.etaMs != null && $Object.hasOwnProperty.call(message, "etaMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.etaMs = typeof message.etaMs === "number" ? $BigInt(message.etaMs) : $util.Long.fromBits(message.etaMs.low >>> 0, message.etaMs.high >>> 0, true).toBigInt();
                    else if (typeof message.etaMs === "number")
                        object.etaMs = options.longs === $String ? $String(message.etaMs) : message.etaMs;
                    else
                        object.etaMs = options.longs === $String ? $util.Long.prototype.toString.call(message.etaMs) : options.longs === $Number ? new $util.LongBits(message.etaMs.low >>> 0, message.etaMs.high >>> 0).toNumber(true) : message.etaMs;
                return object;
            };

            TaskProgress.prototype.toJSON = function() {
                return TaskProgress.toObject(this, $protobuf.util.toJSONOptions);
            };

            return TaskProgress;
        })();

        v1.CredentialStatus = (function() {

            const CredentialStatus = function (properties) {
                this.keyFingerprints = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CredentialStatus.prototype.keyFingerprints = $util.emptyArray;
            CredentialStatus.prototype.certificateExpiresAtMs = null;
            CredentialStatus.prototype.lastReloadFailed = false;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CredentialStatus.prototype, "_certificateExpiresAtMs", {
                get: $util.oneOfGetter($oneOfFields = ["certificateExpiresAtMs"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CredentialStatus.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.keyFingerprints != null && message.keyFingerprints.length)
                    for (let i = 0; i < message.keyFingerprints.length; ++i)
                        writer.uint32(10).string(message.keyFingerprints[i]);
                if (message.certificateExpiresAtMs != null && $Object.hasOwnProperty.call(message, "certificateExpiresAtMs"))
                    writer.uint32(16).uint64(message.certificateExpiresAtMs);
                if (message.lastReloadFailed != null && $Object.hasOwnProperty.call(message, "lastReloadFailed") && message.lastReloadFailed !== false)
                    writer.uint32(24).bool(message.lastReloadFailed);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CredentialStatus.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CredentialStatus();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if (!(message.keyFingerprints && message.keyFingerprints.length))
                                message.keyFingerprints = [];
                            message.keyFingerprints.push(reader.stringVerify());
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            message.certificateExpiresAtMs = reader.uint64();
                            message._certificateExpiresAtMs = "certificateExpiresAtMs";
                            continue;
                        }
                    case 3: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.lastReloadFailed = value;
                            else
                                delete message.lastReloadFailed;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CredentialStatus.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CredentialStatus)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CredentialStatus: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CredentialStatus();
                if (object.keyFingerprints) {
                    if (!$Array.isArray(object.keyFingerprints))
                        throw $TypeError(".dnd.v1.CredentialStatus.keyFingerprints: array expected");
                    message.keyFingerprints = $Array(object.keyFingerprints.length);
                    for (let i = 0; i < object.keyFingerprints.length; ++i)
                        message.keyFingerprints[i] = $String(object.keyFingerprints[i]);
                }
                if (object.certificateExpiresAtMs != null)
                    if ($util.Long)
                        message.certificateExpiresAtMs = $util.Long.fromValue(object.certificateExpiresAtMs, true);
                    else if (typeof object.certificateExpiresAtMs === "string")
                        message.certificateExpiresAtMs = $parseInt(object.certificateExpiresAtMs, 10);
                    else if (typeof object.certificateExpiresAtMs === "number")
                        message.certificateExpiresAtMs = object.certificateExpiresAtMs;
                    else if (typeof object.certificateExpiresAtMs === "object")
                        message.certificateExpiresAtMs = new $util.LongBits(object.certificateExpiresAtMs.low >>> 0, object.certificateExpiresAtMs.high >>> 0).toNumber(true);
                if (object.lastReloadFailed != null)
                    if (object.lastReloadFailed)
                        message.lastReloadFailed = $Boolean(object.lastReloadFailed);
                return message;
            };

            CredentialStatus.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.keyFingerprints = [];
                if (options.defaults)
                    object.lastReloadFailed = false;
                if (message.keyFingerprints && message.keyFingerprints.length) {
                    object.keyFingerprints = $Array(message.keyFingerprints.length);
                    for (let j = 0; j < message.keyFingerprints.length; ++j)
                        object.keyFingerprints[j] = message.keyFingerprints[j];
                }
                if (message.certificateExpiresAtMs != null && $Object.hasOwnProperty.call(message, "certificateExpiresAtMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.certificateExpiresAtMs = typeof message.certificateExpiresAtMs === "number" ? $BigInt(message.certificateExpiresAtMs) : $util.Long.fromBits(message.certificateExpiresAtMs.low >>> 0, message.certificateExpiresAtMs.high >>> 0, true).toBigInt();
                    else if (typeof message.certificateExpiresAtMs === "number")
                        object.certificateExpiresAtMs = options.longs === $String ? $String(message.certificateExpiresAtMs) : message.certificateExpiresAtMs;
                    else
                        object.certificateExpiresAtMs = options.longs === $String ? $util.Long.prototype.toString.call(message.certificateExpiresAtMs) : options.longs === $Number ? new $util.LongBits(message.certificateExpiresAtMs.low >>> 0, message.certificateExpiresAtMs.high >>> 0).toNumber(true) : message.certificateExpiresAtMs;
                if (message.lastReloadFailed != null && $Object.hasOwnProperty.call(message, "lastReloadFailed"))
                    object.lastReloadFailed = message.lastReloadFailed;
                return object;
            };

            CredentialStatus.prototype.toJSON = function() {
                return CredentialStatus.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CredentialStatus;
        })();

        v1.GetTimeRequest = (function() {

            const GetTimeRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetTimeRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetTimeRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetTimeRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    reader.skipType(tag & 7, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetTimeRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetTimeRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetTimeRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                return new $root.dnd.v1.GetTimeRequest();
            };

            GetTimeRequest.toObject = function () {
                return {};
            };

            GetTimeRequest.prototype.toJSON = function() {
                return GetTimeRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetTimeRequest;
        })();

        v1.GetTimeResponse = (function() {

            const GetTimeResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            GetTimeResponse.prototype.timeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

            GetTimeResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs") && (typeof message.timeMs === "object" ? message.timeMs.low || message.timeMs.high : message.timeMs !== 0))
                    writer.uint32(8).uint64(message.timeMs);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            GetTimeResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.GetTimeResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.timeMs = value;
                            else
                                delete message.timeMs;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            GetTimeResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.GetTimeResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.GetTimeResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.GetTimeResponse();
                if (object.timeMs != null)
                    if (typeof object.timeMs === "object" ? object.timeMs.low || object.timeMs.high : $Number(object.timeMs) !== 0)
                        if ($util.Long)
                            message.timeMs = $util.Long.fromValue(object.timeMs, true);
                        else if (typeof object.timeMs === "string")
                            message.timeMs = $parseInt(object.timeMs, 10);
                        else if (typeof object.timeMs === "number")
                            message.timeMs = object.timeMs;
                        else if (typeof object.timeMs === "object")
                            message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                return message;
            };

            GetTimeResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.timeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.timeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                return object;
            };

            GetTimeResponse.prototype.toJSON = function() {
                return GetTimeResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return GetTimeResponse;
        })();

        v1.EchoRequest = (function() {

            const EchoRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            EchoRequest.prototype.padding = $util.newBuffer([]);
            EchoRequest.prototype.responseBytes = 0;

            EchoRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.padding != null && $Object.hasOwnProperty.call(message, "padding") && message.padding.length)
                    writer.uint32(10).bytes(message.padding);
                if (message.responseBytes != null && $Object.hasOwnProperty.call(message, "responseBytes") && message.responseBytes !== 0)
                    writer.uint32(16).uint32(message.responseBytes);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            EchoRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.EchoRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.padding = value;
                            else
                                delete message.padding;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.uint32())
                                message.responseBytes = value;
                            else
                                delete message.responseBytes;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            EchoRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.EchoRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.EchoRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.EchoRequest();
                if (object.padding != null)
                    if (object.padding.length)
                        if (typeof object.padding === "string")
                            $util.base64.decode(object.padding, message.padding = $util.newBuffer($util.base64.length(object.padding)), 0);
                        else if (object.padding.length >= 0)
                            message.padding = object.padding;
                if (object.responseBytes != null)
                    if ($Number(object.responseBytes) !== 0)
                        message.responseBytes = object.responseBytes >>> 0;
                return message;
            };

            EchoRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.padding = "";
                    else {
                        object.padding = [];
                        if (options.bytes !== $Array)
                            object.padding = $util.newBuffer(object.padding);
                    }
                    object.responseBytes = 0;
                }
                if (message.padding != null && $Object.hasOwnProperty.call(message, "padding"))
                    object.padding = options.bytes === $String ? $util.base64.encode(message.padding, 0, message.padding.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.padding) : message.padding;
                if (message.responseBytes != null && $Object.hasOwnProperty.call(message, "responseBytes"))
                    object.responseBytes = message.responseBytes;
                return object;
            };

            EchoRequest.prototype.toJSON = function() {
                return EchoRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return EchoRequest;
        })();

        v1.EchoResponse = (function() {

            const EchoResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            EchoResponse.prototype.padding = $util.newBuffer([]);

            EchoResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.padding != null && $Object.hasOwnProperty.call(message, "padding") && message.padding.length)
                    writer.uint32(10).bytes(message.padding);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            EchoResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.EchoResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.padding = value;
                            else
                                delete message.padding;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            EchoResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.EchoResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.EchoResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.EchoResponse();
                if (object.padding != null)
                    if (object.padding.length)
                        if (typeof object.padding === "string")
                            $util.base64.decode(object.padding, message.padding = $util.newBuffer($util.base64.length(object.padding)), 0);
                        else if (object.padding.length >= 0)
                            message.padding = object.padding;
                return message;
            };

            EchoResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if (options.bytes === $String)
                        object.padding = "";
                    else {
                        object.padding = [];
                        if (options.bytes !== $Array)
                            object.padding = $util.newBuffer(object.padding);
                    }
                if (message.padding != null && $Object.hasOwnProperty.call(message, "padding"))
                    object.padding = options.bytes === $String ? $util.base64.encode(message.padding, 0, message.padding.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.padding) : message.padding;
                return object;
            };

            EchoResponse.prototype.toJSON = function() {
                return EchoResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return EchoResponse;
        })();

        v1.HeartbeatRequest = (function() {

            const HeartbeatRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            HeartbeatRequest.prototype.reportsDigest = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            HeartbeatRequest.prototype.partitions = $util.newBuffer([]);

            HeartbeatRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.reportsDigest != null && $Object.hasOwnProperty.call(message, "reportsDigest") && (typeof message.reportsDigest === "object" ? message.reportsDigest.low || message.reportsDigest.high : message.reportsDigest !== 0))
                    writer.uint32(8).uint64(message.reportsDigest);
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions") && message.partitions.length)
                    writer.uint32(18).bytes(message.partitions);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            HeartbeatRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.HeartbeatRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.reportsDigest = value;
                            else
                                delete message.reportsDigest;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.partitions = value;
                            else
                                delete message.partitions;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            HeartbeatRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.HeartbeatRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.HeartbeatRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.HeartbeatRequest();
                if (object.reportsDigest != null)
                    if (typeof object.reportsDigest === "object" ? object.reportsDigest.low || object.reportsDigest.high : $Number(object.reportsDigest) !== 0)
                        if ($util.Long)
                            message.reportsDigest = $util.Long.fromValue(object.reportsDigest, true);
                        else if (typeof object.reportsDigest === "string")
                            message.reportsDigest = $parseInt(object.reportsDigest, 10);
                        else if (typeof object.reportsDigest === "number")
                            message.reportsDigest = object.reportsDigest;
                        else if (typeof object.reportsDigest === "object")
                            message.reportsDigest = new $util.LongBits(object.reportsDigest.low >>> 0, object.reportsDigest.high >>> 0).toNumber(true);
                if (object.partitions != null)
                    if (object.partitions.length)
                        if (typeof object.partitions === "string")
                            $util.base64.decode(object.partitions, message.partitions = $util.newBuffer($util.base64.length(object.partitions)), 0);
                        else if (object.partitions.length >= 0)
                            message.partitions = object.partitions;
                return message;
            };

            HeartbeatRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.reportsDigest = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.reportsDigest = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if (options.bytes === $String)
                        object.partitions = "";
                    else {
                        object.partitions = [];
                        if (options.bytes !== $Array)
                            object.partitions = $util.newBuffer(object.partitions);
                    }
                }
                if (message.reportsDigest != null && $Object.hasOwnProperty.call(message, "reportsDigest"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.reportsDigest = typeof message.reportsDigest === "number" ? $BigInt(message.reportsDigest) : $util.Long.fromBits(message.reportsDigest.low >>> 0, message.reportsDigest.high >>> 0, true).toBigInt();
                    else if (typeof message.reportsDigest === "number")
                        object.reportsDigest = options.longs === $String ? $String(message.reportsDigest) : message.reportsDigest;
                    else
                        object.reportsDigest = options.longs === $String ? $util.Long.prototype.toString.call(message.reportsDigest) : options.longs === $Number ? new $util.LongBits(message.reportsDigest.low >>> 0, message.reportsDigest.high >>> 0).toNumber(true) : message.reportsDigest;
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions"))
                    object.partitions = options.bytes === $String ? $util.base64.encode(message.partitions, 0, message.partitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.partitions) : message.partitions;
                return object;
            };

            HeartbeatRequest.prototype.toJSON = function() {
                return HeartbeatRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return HeartbeatRequest;
        })();

        v1.HeartbeatResponse = (function() {

            const HeartbeatResponse = function (properties) {
                this.reports = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            HeartbeatResponse.prototype.status = null;
            HeartbeatResponse.prototype.timeMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            HeartbeatResponse.prototype.digest = $util.newBuffer([]);
            HeartbeatResponse.prototype.reports = $util.emptyArray;
            HeartbeatResponse.prototype.placesPins = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(HeartbeatResponse.prototype, "_status", {
                get: $util.oneOfGetter($oneOfFields = ["status"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(HeartbeatResponse.prototype, "_placesPins", {
                get: $util.oneOfGetter($oneOfFields = ["placesPins"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            HeartbeatResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    $root.dnd.v1.ReplicaStatus.encode(message.status, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs") && (typeof message.timeMs === "object" ? message.timeMs.low || message.timeMs.high : message.timeMs !== 0))
                    writer.uint32(16).uint64(message.timeMs);
                if (message.digest != null && $Object.hasOwnProperty.call(message, "digest") && message.digest.length)
                    writer.uint32(26).bytes(message.digest);
                if (message.reports != null && message.reports.length)
                    for (let i = 0; i < message.reports.length; ++i)
                        $root.dnd.v1.MemberReport.encode(message.reports[i], writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.placesPins != null && $Object.hasOwnProperty.call(message, "placesPins"))
                    writer.uint32(40).bool(message.placesPins);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            HeartbeatResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.HeartbeatResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.status = $root.dnd.v1.ReplicaStatus.decode(reader, reader.size(), $undefined, _depth + 1, message.status);
                            message._status = "status";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.timeMs = value;
                            else
                                delete message.timeMs;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.digest = value;
                            else
                                delete message.digest;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if (!(message.reports && message.reports.length))
                                message.reports = [];
                            message.reports.push($root.dnd.v1.MemberReport.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.placesPins = reader.bool();
                            message._placesPins = "placesPins";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            HeartbeatResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.HeartbeatResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.HeartbeatResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.HeartbeatResponse();
                if (object.status != null) {
                    if (!$util.isObject(object.status))
                        throw $TypeError(".dnd.v1.HeartbeatResponse.status: object expected");
                    message.status = $root.dnd.v1.ReplicaStatus.fromObject(object.status, _depth + 1);
                }
                if (object.timeMs != null)
                    if (typeof object.timeMs === "object" ? object.timeMs.low || object.timeMs.high : $Number(object.timeMs) !== 0)
                        if ($util.Long)
                            message.timeMs = $util.Long.fromValue(object.timeMs, true);
                        else if (typeof object.timeMs === "string")
                            message.timeMs = $parseInt(object.timeMs, 10);
                        else if (typeof object.timeMs === "number")
                            message.timeMs = object.timeMs;
                        else if (typeof object.timeMs === "object")
                            message.timeMs = new $util.LongBits(object.timeMs.low >>> 0, object.timeMs.high >>> 0).toNumber(true);
                if (object.digest != null)
                    if (object.digest.length)
                        if (typeof object.digest === "string")
                            $util.base64.decode(object.digest, message.digest = $util.newBuffer($util.base64.length(object.digest)), 0);
                        else if (object.digest.length >= 0)
                            message.digest = object.digest;
                if (object.reports) {
                    if (!$Array.isArray(object.reports))
                        throw $TypeError(".dnd.v1.HeartbeatResponse.reports: array expected");
                    message.reports = $Array(object.reports.length);
                    for (let i = 0; i < object.reports.length; ++i) {
                        if (!$util.isObject(object.reports[i]))
                            throw $TypeError(".dnd.v1.HeartbeatResponse.reports: object expected");
                        message.reports[i] = $root.dnd.v1.MemberReport.fromObject(object.reports[i], _depth + 1);
                    }
                }
                if (object.placesPins != null)
                    message.placesPins = $Boolean(object.placesPins);
                return message;
            };

            HeartbeatResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.reports = [];
                if (options.defaults) {
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.timeMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.timeMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if (options.bytes === $String)
                        object.digest = "";
                    else {
                        object.digest = [];
                        if (options.bytes !== $Array)
                            object.digest = $util.newBuffer(object.digest);
                    }
                }
                if (message.status != null && $Object.hasOwnProperty.call(message, "status"))
                    object.status = $root.dnd.v1.ReplicaStatus.toObject(message.status, options, _depth + 1);
                if (message.timeMs != null && $Object.hasOwnProperty.call(message, "timeMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.timeMs = typeof message.timeMs === "number" ? $BigInt(message.timeMs) : $util.Long.fromBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0, true).toBigInt();
                    else if (typeof message.timeMs === "number")
                        object.timeMs = options.longs === $String ? $String(message.timeMs) : message.timeMs;
                    else
                        object.timeMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeMs) : options.longs === $Number ? new $util.LongBits(message.timeMs.low >>> 0, message.timeMs.high >>> 0).toNumber(true) : message.timeMs;
                if (message.digest != null && $Object.hasOwnProperty.call(message, "digest"))
                    object.digest = options.bytes === $String ? $util.base64.encode(message.digest, 0, message.digest.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.digest) : message.digest;
                if (message.reports && message.reports.length) {
                    object.reports = $Array(message.reports.length);
                    for (let j = 0; j < message.reports.length; ++j)
                        object.reports[j] = $root.dnd.v1.MemberReport.toObject(message.reports[j], options, _depth + 1);
                }
                if (message.placesPins != null && $Object.hasOwnProperty.call(message, "placesPins"))
                    object.placesPins = message.placesPins;
                return object;
            };

            HeartbeatResponse.prototype.toJSON = function() {
                return HeartbeatResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return HeartbeatResponse;
        })();

        v1.MemberReport = (function() {

            const MemberReport = function (properties) {
                this.unreachableIds = [];
                this.hintedIds = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            MemberReport.prototype.memberId = "";
            MemberReport.prototype.ageMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            MemberReport.prototype.inSyncPartitions = $util.newBuffer([]);
            MemberReport.prototype.isWritable = false;
            MemberReport.prototype.unreachableIds = $util.emptyArray;
            MemberReport.prototype.hintedIds = $util.emptyArray;
            MemberReport.prototype.isDiskSlow = false;

            MemberReport.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId") && message.memberId !== "")
                    writer.uint32(10).string(message.memberId);
                if (message.ageMs != null && $Object.hasOwnProperty.call(message, "ageMs") && (typeof message.ageMs === "object" ? message.ageMs.low || message.ageMs.high : message.ageMs !== 0))
                    writer.uint32(16).uint64(message.ageMs);
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions") && message.inSyncPartitions.length)
                    writer.uint32(26).bytes(message.inSyncPartitions);
                if (message.isWritable != null && $Object.hasOwnProperty.call(message, "isWritable") && message.isWritable !== false)
                    writer.uint32(32).bool(message.isWritable);
                if (message.unreachableIds != null && message.unreachableIds.length)
                    for (let i = 0; i < message.unreachableIds.length; ++i)
                        writer.uint32(42).string(message.unreachableIds[i]);
                if (message.hintedIds != null && message.hintedIds.length)
                    for (let i = 0; i < message.hintedIds.length; ++i)
                        writer.uint32(50).string(message.hintedIds[i]);
                if (message.isDiskSlow != null && $Object.hasOwnProperty.call(message, "isDiskSlow") && message.isDiskSlow !== false)
                    writer.uint32(56).bool(message.isDiskSlow);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            MemberReport.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.MemberReport();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.memberId = value;
                            else
                                delete message.memberId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.ageMs = value;
                            else
                                delete message.ageMs;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.inSyncPartitions = value;
                            else
                                delete message.inSyncPartitions;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isWritable = value;
                            else
                                delete message.isWritable;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 2)
                                break;
                            if (!(message.unreachableIds && message.unreachableIds.length))
                                message.unreachableIds = [];
                            message.unreachableIds.push(reader.stringVerify());
                            continue;
                        }
                    case 6: {
                            if (wireType !== 2)
                                break;
                            if (!(message.hintedIds && message.hintedIds.length))
                                message.hintedIds = [];
                            message.hintedIds.push(reader.stringVerify());
                            continue;
                        }
                    case 7: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isDiskSlow = value;
                            else
                                delete message.isDiskSlow;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            MemberReport.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.MemberReport)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.MemberReport: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.MemberReport();
                if (object.memberId != null)
                    if (typeof object.memberId !== "string" || object.memberId.length)
                        message.memberId = $String(object.memberId);
                if (object.ageMs != null)
                    if (typeof object.ageMs === "object" ? object.ageMs.low || object.ageMs.high : $Number(object.ageMs) !== 0)
                        if ($util.Long)
                            message.ageMs = $util.Long.fromValue(object.ageMs, true);
                        else if (typeof object.ageMs === "string")
                            message.ageMs = $parseInt(object.ageMs, 10);
                        else if (typeof object.ageMs === "number")
                            message.ageMs = object.ageMs;
                        else if (typeof object.ageMs === "object")
                            message.ageMs = new $util.LongBits(object.ageMs.low >>> 0, object.ageMs.high >>> 0).toNumber(true);
                if (object.inSyncPartitions != null)
                    if (object.inSyncPartitions.length)
                        if (typeof object.inSyncPartitions === "string")
                            $util.base64.decode(object.inSyncPartitions, message.inSyncPartitions = $util.newBuffer($util.base64.length(object.inSyncPartitions)), 0);
                        else if (object.inSyncPartitions.length >= 0)
                            message.inSyncPartitions = object.inSyncPartitions;
                if (object.isWritable != null)
                    if (object.isWritable)
                        message.isWritable = $Boolean(object.isWritable);
                if (object.unreachableIds) {
                    if (!$Array.isArray(object.unreachableIds))
                        throw $TypeError(".dnd.v1.MemberReport.unreachableIds: array expected");
                    message.unreachableIds = $Array(object.unreachableIds.length);
                    for (let i = 0; i < object.unreachableIds.length; ++i)
                        message.unreachableIds[i] = $String(object.unreachableIds[i]);
                }
                if (object.hintedIds) {
                    if (!$Array.isArray(object.hintedIds))
                        throw $TypeError(".dnd.v1.MemberReport.hintedIds: array expected");
                    message.hintedIds = $Array(object.hintedIds.length);
                    for (let i = 0; i < object.hintedIds.length; ++i)
                        message.hintedIds[i] = $String(object.hintedIds[i]);
                }
                if (object.isDiskSlow != null)
                    if (object.isDiskSlow)
                        message.isDiskSlow = $Boolean(object.isDiskSlow);
                return message;
            };

            MemberReport.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults) {
                    object.unreachableIds = [];
                    object.hintedIds = [];
                }
                if (options.defaults) {
                    object.memberId = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.ageMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.ageMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    if (options.bytes === $String)
                        object.inSyncPartitions = "";
                    else {
                        object.inSyncPartitions = [];
                        if (options.bytes !== $Array)
                            object.inSyncPartitions = $util.newBuffer(object.inSyncPartitions);
                    }
                    object.isWritable = false;
                    object.isDiskSlow = false;
                }
                if (message.memberId != null && $Object.hasOwnProperty.call(message, "memberId"))
                    object.memberId = message.memberId;
                if (message.ageMs != null && $Object.hasOwnProperty.call(message, "ageMs"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.ageMs = typeof message.ageMs === "number" ? $BigInt(message.ageMs) : $util.Long.fromBits(message.ageMs.low >>> 0, message.ageMs.high >>> 0, true).toBigInt();
                    else if (typeof message.ageMs === "number")
                        object.ageMs = options.longs === $String ? $String(message.ageMs) : message.ageMs;
                    else
                        object.ageMs = options.longs === $String ? $util.Long.prototype.toString.call(message.ageMs) : options.longs === $Number ? new $util.LongBits(message.ageMs.low >>> 0, message.ageMs.high >>> 0).toNumber(true) : message.ageMs;
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions"))
                    object.inSyncPartitions = options.bytes === $String ? $util.base64.encode(message.inSyncPartitions, 0, message.inSyncPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.inSyncPartitions) : message.inSyncPartitions;
                if (message.isWritable != null && $Object.hasOwnProperty.call(message, "isWritable"))
                    object.isWritable = message.isWritable;
                if (message.unreachableIds && message.unreachableIds.length) {
                    object.unreachableIds = $Array(message.unreachableIds.length);
                    for (let j = 0; j < message.unreachableIds.length; ++j)
                        object.unreachableIds[j] = message.unreachableIds[j];
                }
                if (message.hintedIds && message.hintedIds.length) {
                    object.hintedIds = $Array(message.hintedIds.length);
                    for (let j = 0; j < message.hintedIds.length; ++j)
                        object.hintedIds[j] = message.hintedIds[j];
                }
                if (message.isDiskSlow != null && $Object.hasOwnProperty.call(message, "isDiskSlow"))
                    object.isDiskSlow = message.isDiskSlow;
                return object;
            };

            MemberReport.prototype.toJSON = function() {
                return MemberReport.toObject(this, $protobuf.util.toJSONOptions);
            };

            return MemberReport;
        })();

        v1.Issue = (function() {

            const Issue = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            Issue.prototype.code = "";
            Issue.prototype.message = "";
            Issue.prototype.member = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Issue.prototype, "_member", {
                get: $util.oneOfGetter($oneOfFields = ["member"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            Issue.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.code != null && $Object.hasOwnProperty.call(message, "code") && message.code !== "")
                    writer.uint32(10).string(message.code);
                if (message.message != null && $Object.hasOwnProperty.call(message, "message") && message.message !== "")
                    writer.uint32(18).string(message.message);
                if (message.member != null && $Object.hasOwnProperty.call(message, "member"))
                    writer.uint32(26).string(message.member);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            Issue.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.Issue();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.code = value;
                            else
                                delete message.code;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.message = value;
                            else
                                delete message.message;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            message.member = reader.stringVerify();
                            message._member = "member";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            Issue.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.Issue)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.Issue: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.Issue();
                if (object.code != null)
                    if (typeof object.code !== "string" || object.code.length)
                        message.code = $String(object.code);
                if (object.message != null)
                    if (typeof object.message !== "string" || object.message.length)
                        message.message = $String(object.message);
                if (object.member != null)
                    message.member = $String(object.member);
                return message;
            };

            Issue.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    object.code = "";
                    object.message = "";
                }
                if (message.code != null && $Object.hasOwnProperty.call(message, "code"))
                    object.code = message.code;
                if (message.message != null && $Object.hasOwnProperty.call(message, "message"))
                    object.message = message.message;
                if (message.member != null && $Object.hasOwnProperty.call(message, "member"))
                    object.member = message.member;
                return object;
            };

            Issue.prototype.toJSON = function() {
                return Issue.toObject(this, $protobuf.util.toJSONOptions);
            };

            return Issue;
        })();

        v1.JoinRequest = (function() {

            const JoinRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            JoinRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            JoinRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.JoinRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    reader.skipType(tag & 7, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            JoinRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.JoinRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.JoinRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                return new $root.dnd.v1.JoinRequest();
            };

            JoinRequest.toObject = function () {
                return {};
            };

            JoinRequest.prototype.toJSON = function() {
                return JoinRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return JoinRequest;
        })();

        v1.JoinResponse = (function() {

            const JoinResponse = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            JoinResponse.prototype.clusterId = "";
            JoinResponse.prototype.table = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(JoinResponse.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            JoinResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId") && message.clusterId !== "")
                    writer.uint32(10).string(message.clusterId);
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(18).fork(), _depth + 1).ldelim();
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            JoinResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.JoinResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.clusterId = value;
                            else
                                delete message.clusterId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            JoinResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.JoinResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.JoinResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.JoinResponse();
                if (object.clusterId != null)
                    if (typeof object.clusterId !== "string" || object.clusterId.length)
                        message.clusterId = $String(object.clusterId);
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.JoinResponse.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                return message;
            };

            JoinResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.clusterId = "";
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId"))
                    object.clusterId = message.clusterId;
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                return object;
            };

            JoinResponse.prototype.toJSON = function() {
                return JoinResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return JoinResponse;
        })();

        v1.PrepareInitRequest = (function() {

            const PrepareInitRequest = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PrepareInitRequest.prototype.address = "";

            PrepareInitRequest.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
                    writer.uint32(10).string(message.address);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PrepareInitRequest.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PrepareInitRequest();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.address = value;
                            else
                                delete message.address;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PrepareInitRequest.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PrepareInitRequest)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PrepareInitRequest: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PrepareInitRequest();
                if (object.address != null)
                    if (typeof object.address !== "string" || object.address.length)
                        message.address = $String(object.address);
                return message;
            };

            PrepareInitRequest.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    object.address = "";
                if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
                    object.address = message.address;
                return object;
            };

            PrepareInitRequest.prototype.toJSON = function() {
                return PrepareInitRequest.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PrepareInitRequest;
        })();

        v1.PrepareInitResponse = (function() {

            const PrepareInitResponse = function (properties) {
                this.waitingAddresses = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PrepareInitResponse.prototype.clusterId = "";
            PrepareInitResponse.prototype.isBusy = false;
            PrepareInitResponse.prototype.waitingAddresses = $util.emptyArray;

            PrepareInitResponse.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId") && message.clusterId !== "")
                    writer.uint32(10).string(message.clusterId);
                if (message.isBusy != null && $Object.hasOwnProperty.call(message, "isBusy") && message.isBusy !== false)
                    writer.uint32(16).bool(message.isBusy);
                if (message.waitingAddresses != null && message.waitingAddresses.length)
                    for (let i = 0; i < message.waitingAddresses.length; ++i)
                        writer.uint32(26).string(message.waitingAddresses[i]);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PrepareInitResponse.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PrepareInitResponse();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.clusterId = value;
                            else
                                delete message.clusterId;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.isBusy = value;
                            else
                                delete message.isBusy;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if (!(message.waitingAddresses && message.waitingAddresses.length))
                                message.waitingAddresses = [];
                            message.waitingAddresses.push(reader.stringVerify());
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PrepareInitResponse.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PrepareInitResponse)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PrepareInitResponse: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PrepareInitResponse();
                if (object.clusterId != null)
                    if (typeof object.clusterId !== "string" || object.clusterId.length)
                        message.clusterId = $String(object.clusterId);
                if (object.isBusy != null)
                    if (object.isBusy)
                        message.isBusy = $Boolean(object.isBusy);
                if (object.waitingAddresses) {
                    if (!$Array.isArray(object.waitingAddresses))
                        throw $TypeError(".dnd.v1.PrepareInitResponse.waitingAddresses: array expected");
                    message.waitingAddresses = $Array(object.waitingAddresses.length);
                    for (let i = 0; i < object.waitingAddresses.length; ++i)
                        message.waitingAddresses[i] = $String(object.waitingAddresses[i]);
                }
                return message;
            };

            PrepareInitResponse.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.waitingAddresses = [];
                if (options.defaults) {
                    object.clusterId = "";
                    object.isBusy = false;
                }
                if (message.clusterId != null && $Object.hasOwnProperty.call(message, "clusterId"))
                    object.clusterId = message.clusterId;
                if (message.isBusy != null && $Object.hasOwnProperty.call(message, "isBusy"))
                    object.isBusy = message.isBusy;
                if (message.waitingAddresses && message.waitingAddresses.length) {
                    object.waitingAddresses = $Array(message.waitingAddresses.length);
                    for (let j = 0; j < message.waitingAddresses.length; ++j)
                        object.waitingAddresses[j] = message.waitingAddresses[j];
                }
                return object;
            };

            PrepareInitResponse.prototype.toJSON = function() {
                return PrepareInitResponse.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PrepareInitResponse;
        })();

        v1.PlacementSnapshot = (function() {

            const PlacementSnapshot = function (properties) {
                this.copyCursors = [];
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            PlacementSnapshot.prototype.table = null;
            PlacementSnapshot.prototype.inSyncPartitions = $util.newBuffer([]);
            PlacementSnapshot.prototype.damagedPartitions = $util.newBuffer([]);
            PlacementSnapshot.prototype.copyCursors = $util.emptyArray;
            PlacementSnapshot.prototype.locksUntil = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PlacementSnapshot.prototype, "_table", {
                get: $util.oneOfGetter($oneOfFields = ["table"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(PlacementSnapshot.prototype, "_locksUntil", {
                get: $util.oneOfGetter($oneOfFields = ["locksUntil"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            PlacementSnapshot.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    $root.dnd.v1.RoutingTable.encode(message.table, writer.uint32(10).fork(), _depth + 1).ldelim();
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions") && message.inSyncPartitions.length)
                    writer.uint32(18).bytes(message.inSyncPartitions);
                if (message.damagedPartitions != null && $Object.hasOwnProperty.call(message, "damagedPartitions") && message.damagedPartitions.length)
                    writer.uint32(26).bytes(message.damagedPartitions);
                if (message.copyCursors != null && message.copyCursors.length)
                    for (let i = 0; i < message.copyCursors.length; ++i)
                        $root.dnd.v1.CopyCursor.encode(message.copyCursors[i], writer.uint32(34).fork(), _depth + 1).ldelim();
                if (message.locksUntil != null && $Object.hasOwnProperty.call(message, "locksUntil"))
                    writer.uint32(40).uint64(message.locksUntil);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            PlacementSnapshot.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.PlacementSnapshot();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            message.table = $root.dnd.v1.RoutingTable.decode(reader, reader.size(), $undefined, _depth + 1, message.table);
                            message._table = "table";
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.inSyncPartitions = value;
                            else
                                delete message.inSyncPartitions;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.damagedPartitions = value;
                            else
                                delete message.damagedPartitions;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if (!(message.copyCursors && message.copyCursors.length))
                                message.copyCursors = [];
                            message.copyCursors.push($root.dnd.v1.CopyCursor.decode(reader, reader.size(), $undefined, _depth + 1));
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            message.locksUntil = reader.uint64();
                            message._locksUntil = "locksUntil";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            PlacementSnapshot.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.PlacementSnapshot)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.PlacementSnapshot: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.PlacementSnapshot();
                if (object.table != null) {
                    if (!$util.isObject(object.table))
                        throw $TypeError(".dnd.v1.PlacementSnapshot.table: object expected");
                    message.table = $root.dnd.v1.RoutingTable.fromObject(object.table, _depth + 1);
                }
                if (object.inSyncPartitions != null)
                    if (object.inSyncPartitions.length)
                        if (typeof object.inSyncPartitions === "string")
                            $util.base64.decode(object.inSyncPartitions, message.inSyncPartitions = $util.newBuffer($util.base64.length(object.inSyncPartitions)), 0);
                        else if (object.inSyncPartitions.length >= 0)
                            message.inSyncPartitions = object.inSyncPartitions;
                if (object.damagedPartitions != null)
                    if (object.damagedPartitions.length)
                        if (typeof object.damagedPartitions === "string")
                            $util.base64.decode(object.damagedPartitions, message.damagedPartitions = $util.newBuffer($util.base64.length(object.damagedPartitions)), 0);
                        else if (object.damagedPartitions.length >= 0)
                            message.damagedPartitions = object.damagedPartitions;
                if (object.copyCursors) {
                    if (!$Array.isArray(object.copyCursors))
                        throw $TypeError(".dnd.v1.PlacementSnapshot.copyCursors: array expected");
                    message.copyCursors = $Array(object.copyCursors.length);
                    for (let i = 0; i < object.copyCursors.length; ++i) {
                        if (!$util.isObject(object.copyCursors[i]))
                            throw $TypeError(".dnd.v1.PlacementSnapshot.copyCursors: object expected");
                        message.copyCursors[i] = $root.dnd.v1.CopyCursor.fromObject(object.copyCursors[i], _depth + 1);
                    }
                }
                if (object.locksUntil != null)
                    if ($util.Long)
                        message.locksUntil = $util.Long.fromValue(object.locksUntil, true);
                    else if (typeof object.locksUntil === "string")
                        message.locksUntil = $parseInt(object.locksUntil, 10);
                    else if (typeof object.locksUntil === "number")
                        message.locksUntil = object.locksUntil;
                    else if (typeof object.locksUntil === "object")
                        message.locksUntil = new $util.LongBits(object.locksUntil.low >>> 0, object.locksUntil.high >>> 0).toNumber(true);
                return message;
            };

            PlacementSnapshot.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.arrays || options.defaults)
                    object.copyCursors = [];
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.inSyncPartitions = "";
                    else {
                        object.inSyncPartitions = [];
                        if (options.bytes !== $Array)
                            object.inSyncPartitions = $util.newBuffer(object.inSyncPartitions);
                    }
                    if (options.bytes === $String)
                        object.damagedPartitions = "";
                    else {
                        object.damagedPartitions = [];
                        if (options.bytes !== $Array)
                            object.damagedPartitions = $util.newBuffer(object.damagedPartitions);
                    }
                }
                if (message.table != null && $Object.hasOwnProperty.call(message, "table"))
                    object.table = $root.dnd.v1.RoutingTable.toObject(message.table, options, _depth + 1);
                if (message.inSyncPartitions != null && $Object.hasOwnProperty.call(message, "inSyncPartitions"))
                    object.inSyncPartitions = options.bytes === $String ? $util.base64.encode(message.inSyncPartitions, 0, message.inSyncPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.inSyncPartitions) : message.inSyncPartitions;
                if (message.damagedPartitions != null && $Object.hasOwnProperty.call(message, "damagedPartitions"))
                    object.damagedPartitions = options.bytes === $String ? $util.base64.encode(message.damagedPartitions, 0, message.damagedPartitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.damagedPartitions) : message.damagedPartitions;
                if (message.copyCursors && message.copyCursors.length) {
                    object.copyCursors = $Array(message.copyCursors.length);
                    for (let j = 0; j < message.copyCursors.length; ++j)
                        object.copyCursors[j] = $root.dnd.v1.CopyCursor.toObject(message.copyCursors[j], options, _depth + 1);
                }
                if (message.locksUntil != null && $Object.hasOwnProperty.call(message, "locksUntil"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.locksUntil = typeof message.locksUntil === "number" ? $BigInt(message.locksUntil) : $util.Long.fromBits(message.locksUntil.low >>> 0, message.locksUntil.high >>> 0, true).toBigInt();
                    else if (typeof message.locksUntil === "number")
                        object.locksUntil = options.longs === $String ? $String(message.locksUntil) : message.locksUntil;
                    else
                        object.locksUntil = options.longs === $String ? $util.Long.prototype.toString.call(message.locksUntil) : options.longs === $Number ? new $util.LongBits(message.locksUntil.low >>> 0, message.locksUntil.high >>> 0).toNumber(true) : message.locksUntil;
                return object;
            };

            PlacementSnapshot.prototype.toJSON = function() {
                return PlacementSnapshot.toObject(this, $protobuf.util.toJSONOptions);
            };

            return PlacementSnapshot;
        })();

        v1.CopyCursor = (function() {

            const CopyCursor = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            CopyCursor.prototype.partitions = $util.newBuffer([]);
            CopyCursor.prototype.after = null;

            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(CopyCursor.prototype, "_after", {
                get: $util.oneOfGetter($oneOfFields = ["after"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            CopyCursor.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions") && message.partitions.length)
                    writer.uint32(10).bytes(message.partitions);
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    writer.uint32(18).string(message.after);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            CopyCursor.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.CopyCursor();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.partitions = value;
                            else
                                delete message.partitions;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 2)
                                break;
                            message.after = reader.stringVerify();
                            message._after = "after";
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            CopyCursor.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.CopyCursor)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.CopyCursor: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.CopyCursor();
                if (object.partitions != null)
                    if (object.partitions.length)
                        if (typeof object.partitions === "string")
                            $util.base64.decode(object.partitions, message.partitions = $util.newBuffer($util.base64.length(object.partitions)), 0);
                        else if (object.partitions.length >= 0)
                            message.partitions = object.partitions;
                if (object.after != null)
                    message.after = $String(object.after);
                return message;
            };

            CopyCursor.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults)
                    if (options.bytes === $String)
                        object.partitions = "";
                    else {
                        object.partitions = [];
                        if (options.bytes !== $Array)
                            object.partitions = $util.newBuffer(object.partitions);
                    }
                if (message.partitions != null && $Object.hasOwnProperty.call(message, "partitions"))
                    object.partitions = options.bytes === $String ? $util.base64.encode(message.partitions, 0, message.partitions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.partitions) : message.partitions;
                if (message.after != null && $Object.hasOwnProperty.call(message, "after"))
                    object.after = message.after;
                return object;
            };

            CopyCursor.prototype.toJSON = function() {
                return CopyCursor.toObject(this, $protobuf.util.toJSONOptions);
            };

            return CopyCursor;
        })();

        v1.SealedSnapshot = (function() {

            const SealedSnapshot = function (properties) {
                if (properties)
                    for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
                        if (properties[keys[i]] != null && keys[i] !== "__proto__")
                            this[keys[i]] = properties[keys[i]];
            };

            SealedSnapshot.prototype.snapshot = $util.newBuffer([]);
            SealedSnapshot.prototype.sequence = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            SealedSnapshot.prototype.nodeId = "";
            SealedSnapshot.prototype.storeId = "";
            SealedSnapshot.prototype.storeCommit = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
            SealedSnapshot.prototype.expectsPeers = false;

            SealedSnapshot.encode = function (message, writer, _depth) {
                if (!writer)
                    writer = $Writer.create();
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (message.snapshot != null && $Object.hasOwnProperty.call(message, "snapshot") && message.snapshot.length)
                    writer.uint32(10).bytes(message.snapshot);
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence") && (typeof message.sequence === "object" ? message.sequence.low || message.sequence.high : message.sequence !== 0))
                    writer.uint32(16).uint64(message.sequence);
                if (message.nodeId != null && $Object.hasOwnProperty.call(message, "nodeId") && message.nodeId !== "")
                    writer.uint32(26).string(message.nodeId);
                if (message.storeId != null && $Object.hasOwnProperty.call(message, "storeId") && message.storeId !== "")
                    writer.uint32(34).string(message.storeId);
                if (message.storeCommit != null && $Object.hasOwnProperty.call(message, "storeCommit") && (typeof message.storeCommit === "object" ? message.storeCommit.low || message.storeCommit.high : message.storeCommit !== 0))
                    writer.uint32(40).uint64(message.storeCommit);
                if (message.expectsPeers != null && $Object.hasOwnProperty.call(message, "expectsPeers") && message.expectsPeers !== false)
                    writer.uint32(48).bool(message.expectsPeers);
                if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
                    for (let i = 0; i < message.$unknowns.length; ++i)
                        writer.raw(message.$unknowns[i]);
                return writer;
            };

            SealedSnapshot.decode = function (reader, length, _end, _depth, _target) {
                if (!(reader instanceof $Reader))
                    reader = $Reader.create(reader);
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                let end, message, value;
                if (length === $undefined)
                    end = reader.len;
                else {
                    end = reader.pos + length;
                    if (end > reader.len)
                        throw $RangeError("index out of range");
                    length = reader.len;
                    reader.len = end;
                }
                message = _target || new $root.dnd.v1.SealedSnapshot();
                while (reader.pos < end) {
                    let start = reader.pos;
                    let tag = reader.tag();
                    if (tag === _end) {
                        _end = $undefined;
                        break;
                    }
                    let wireType = tag & 7;
                    switch (tag >>>= 3) {
                    case 1: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.bytes()).length)
                                message.snapshot = value;
                            else
                                delete message.snapshot;
                            continue;
                        }
                    case 2: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.sequence = value;
                            else
                                delete message.sequence;
                            continue;
                        }
                    case 3: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.nodeId = value;
                            else
                                delete message.nodeId;
                            continue;
                        }
                    case 4: {
                            if (wireType !== 2)
                                break;
                            if ((value = reader.stringVerify()).length)
                                message.storeId = value;
                            else
                                delete message.storeId;
                            continue;
                        }
                    case 5: {
                            if (wireType !== 0)
                                break;
                            if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
                                message.storeCommit = value;
                            else
                                delete message.storeCommit;
                            continue;
                        }
                    case 6: {
                            if (wireType !== 0)
                                break;
                            if (value = reader.bool())
                                message.expectsPeers = value;
                            else
                                delete message.expectsPeers;
                            continue;
                        }
                    }
                    reader.skipType(wireType, _depth, tag);
                    if (!reader.discardUnknown) {
                        $util.makeProp(message, "$unknowns", false);
                        (message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
                    }
                }
                if (length !== $undefined) {
                    if (reader.pos !== end)
                        throw $RangeError("index out of range");
                    reader.len = length;
                }
                if (_end !== $undefined)
                    throw $Error("missing end group");
                return message;
            };

            SealedSnapshot.fromObject = function (object, _depth) {
                if (object instanceof $root.dnd.v1.SealedSnapshot)
                    return object;
                if (!$util.isObject(object))
                    throw $TypeError(".dnd.v1.SealedSnapshot: object expected");
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let message = new $root.dnd.v1.SealedSnapshot();
                if (object.snapshot != null)
                    if (object.snapshot.length)
                        if (typeof object.snapshot === "string")
                            $util.base64.decode(object.snapshot, message.snapshot = $util.newBuffer($util.base64.length(object.snapshot)), 0);
                        else if (object.snapshot.length >= 0)
                            message.snapshot = object.snapshot;
                if (object.sequence != null)
                    if (typeof object.sequence === "object" ? object.sequence.low || object.sequence.high : $Number(object.sequence) !== 0)
                        if ($util.Long)
                            message.sequence = $util.Long.fromValue(object.sequence, true);
                        else if (typeof object.sequence === "string")
                            message.sequence = $parseInt(object.sequence, 10);
                        else if (typeof object.sequence === "number")
                            message.sequence = object.sequence;
                        else if (typeof object.sequence === "object")
                            message.sequence = new $util.LongBits(object.sequence.low >>> 0, object.sequence.high >>> 0).toNumber(true);
                if (object.nodeId != null)
                    if (typeof object.nodeId !== "string" || object.nodeId.length)
                        message.nodeId = $String(object.nodeId);
                if (object.storeId != null)
                    if (typeof object.storeId !== "string" || object.storeId.length)
                        message.storeId = $String(object.storeId);
                if (object.storeCommit != null)
                    if (typeof object.storeCommit === "object" ? object.storeCommit.low || object.storeCommit.high : $Number(object.storeCommit) !== 0)
                        if ($util.Long)
                            message.storeCommit = $util.Long.fromValue(object.storeCommit, true);
                        else if (typeof object.storeCommit === "string")
                            message.storeCommit = $parseInt(object.storeCommit, 10);
                        else if (typeof object.storeCommit === "number")
                            message.storeCommit = object.storeCommit;
                        else if (typeof object.storeCommit === "object")
                            message.storeCommit = new $util.LongBits(object.storeCommit.low >>> 0, object.storeCommit.high >>> 0).toNumber(true);
                if (object.expectsPeers != null)
                    if (object.expectsPeers)
                        message.expectsPeers = $Boolean(object.expectsPeers);
                return message;
            };

            SealedSnapshot.toObject = function (message, options, _depth) {
                if (!options)
                    options = {};
                if (_depth === $undefined)
                    _depth = 0;
                if (_depth > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                let object = {};
                if (options.defaults) {
                    if (options.bytes === $String)
                        object.snapshot = "";
                    else {
                        object.snapshot = [];
                        if (options.bytes !== $Array)
                            object.snapshot = $util.newBuffer(object.snapshot);
                    }
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.sequence = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.sequence = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.nodeId = "";
                    object.storeId = "";
                    if ($util.Long) {
                        let long = new $util.Long(0, 0, true);
                        object.storeCommit = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
                    } else
                        object.storeCommit = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
                    object.expectsPeers = false;
                }
                if (message.snapshot != null && $Object.hasOwnProperty.call(message, "snapshot"))
                    object.snapshot = options.bytes === $String ? $util.base64.encode(message.snapshot, 0, message.snapshot.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.snapshot) : message.snapshot;
                if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.sequence = typeof message.sequence === "number" ? $BigInt(message.sequence) : $util.Long.fromBits(message.sequence.low >>> 0, message.sequence.high >>> 0, true).toBigInt();
                    else if (typeof message.sequence === "number")
                        object.sequence = options.longs === $String ? $String(message.sequence) : message.sequence;
                    else
                        object.sequence = options.longs === $String ? $util.Long.prototype.toString.call(message.sequence) : options.longs === $Number ? new $util.LongBits(message.sequence.low >>> 0, message.sequence.high >>> 0).toNumber(true) : message.sequence;
                if (message.nodeId != null && $Object.hasOwnProperty.call(message, "nodeId"))
                    object.nodeId = message.nodeId;
                if (message.storeId != null && $Object.hasOwnProperty.call(message, "storeId"))
                    object.storeId = message.storeId;
                if (message.storeCommit != null && $Object.hasOwnProperty.call(message, "storeCommit"))
                    if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
                        object.storeCommit = typeof message.storeCommit === "number" ? $BigInt(message.storeCommit) : $util.Long.fromBits(message.storeCommit.low >>> 0, message.storeCommit.high >>> 0, true).toBigInt();
                    else if (typeof message.storeCommit === "number")
                        object.storeCommit = options.longs === $String ? $String(message.storeCommit) : message.storeCommit;
                    else
                        object.storeCommit = options.longs === $String ? $util.Long.prototype.toString.call(message.storeCommit) : options.longs === $Number ? new $util.LongBits(message.storeCommit.low >>> 0, message.storeCommit.high >>> 0).toNumber(true) : message.storeCommit;
                if (message.expectsPeers != null && $Object.hasOwnProperty.call(message, "expectsPeers"))
                    object.expectsPeers = message.expectsPeers;
                return object;
            };

            SealedSnapshot.prototype.toJSON = function() {
                return SealedSnapshot.toObject(this, $protobuf.util.toJSONOptions);
            };

            return SealedSnapshot;
        })();

        return v1;
    })();

    return dnd;
})();
