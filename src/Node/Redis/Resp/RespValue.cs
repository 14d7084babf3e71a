using System.Text;

namespace AkkaKv.Node;

/// <summary>The types of a reply. Those that exist only in RESP3 are converted when they are written to a RESP2 connection.</summary>
/// <remarks>The numeric values are part of the wire format.</remarks>
internal enum RespKind : byte
{
    /// <summary>A missing value: the null bulk string in RESP2.</summary>
    Null,

    /// <summary>A missing array, such as the result of an aborted transaction.</summary>
    NullArray,
    Status,
    Error,
    Integer,
    Bulk,
    Array,

    /// <summary>Alternating keys and values; a flat array in RESP2.</summary>
    Map,

    /// <summary>Alternating keys and values; an array of pairs in RESP3, and a flat array in RESP2.</summary>
    Pairs,

    /// <summary>Alternating keys and values; a map in RESP3, and an array of pairs in RESP2.</summary>
    NestedMap,
    Set,

    /// <summary>An out-of-band message; an array in RESP2.</summary>
    Push,

    /// <summary>Text for display; a bulk string in RESP2.</summary>
    Verbatim,

    /// <summary>A floating-point number as text; a bulk string in RESP2.</summary>
    Double,

    /// <summary>0 or 1; an integer in RESP2.</summary>
    Boolean,

    /// <summary>Several replies to one command, such as <c>SUBSCRIBE a b</c>. They are written without a header.</summary>
    Sequence,

    /// <summary>A reply in the protocol of its connection. Its number is the size of its values. It is never forwarded.</summary>
    Encoded,
}

/// <summary>Why a command has failed. The node decides by this, because a script can return an error with any text.</summary>
internal enum ErrorCause : byte
{
    /// <summary>The command is invalid, or a script has returned the error. This is also the value of every other reply.</summary>
    Command,

    /// <summary>Redis would have run the command, but AkkaKv lacks a feature or has a lower limit.</summary>
    Unsupported,

    /// <summary>The state of the cluster prevented the command, which has changed nothing.</summary>
    Unavailable,

    /// <summary>The command may have changed some or all of its keys, or may still do so.</summary>
    Uncertain,
}

/// <summary>A reply, independent of the protocol version. The default is <see cref="Null"/>. Immutable.</summary>
internal readonly struct RespValue
{
    private readonly RespValue[]? _items;

    private RespValue(RespKind kind, long number = 0, ReadOnlyMemory<byte> bytes = default, RespValue[]? items = null) =>
        (Kind, Number, Bytes, _items) = (kind, number, bytes, items);

    public static RespValue Null => default;

    public static RespValue NullArray => new(RespKind.NullArray);

    public static RespValue Ok { get; } = Status("OK");

    public RespKind Kind { get; }

    public long Number { get; }

    public ReadOnlyMemory<byte> Bytes { get; }

    public ReadOnlySpan<RespValue> Items => _items;

    public bool IsError => Kind == RespKind.Error;

    /// <summary>Clients do not see this.</summary>
    public ErrorCause Cause { get; private init; }

    /// <summary>The limit that caused this error, or an error in this reply to <c>EXEC</c>. Clients do not see this.</summary>
    public RedisLimit Limit { get; private init; }

    public bool IsUnsupported => Cause == ErrorCause.Unsupported;

    /// <summary>True if a valid command has failed because of the state of the cluster.</summary>
    public bool IsClusterFailure => Cause is ErrorCause.Unavailable or ErrorCause.Uncertain;

    public static RespValue Status(string text) => Status(Encoding.UTF8.GetBytes(text));

    /// <summary>Line breaks in the text are written as spaces.</summary>
    public static RespValue Status(ReadOnlyMemory<byte> text) => new(RespKind.Status, bytes: text);

    /// <summary>The text starts with an error code, such as <c>ERR</c>.</summary>
    public static RespValue Error(string text) => Error(Encoding.UTF8.GetBytes(text));

    /// <summary>Line breaks in the text are written as spaces.</summary>
    public static RespValue Error(ReadOnlyMemory<byte> text) => new(RespKind.Error, bytes: text);

    /// <inheritdoc cref="ErrorCause.Unsupported"/>
    public static RespValue Unsupported(string text) => Error(text) with { Cause = ErrorCause.Unsupported };

    /// <inheritdoc cref="ErrorCause.Unavailable"/>
    public static RespValue Unavailable(string text) => Error(text) with { Cause = ErrorCause.Unavailable };

    /// <inheritdoc cref="ErrorCause.Uncertain"/>
    public static RespValue Uncertain(string text) => Error(text) with { Cause = ErrorCause.Uncertain };

    public static RespValue Integer(long number) => new(RespKind.Integer, number);

    public static RespValue Bulk(ReadOnlyMemory<byte> bytes) => new(RespKind.Bulk, bytes: bytes);

    public static RespValue Bulk(string text) => Bulk(Encoding.UTF8.GetBytes(text));

    public static RespValue Verbatim(string text) => new(RespKind.Verbatim, bytes: Encoding.UTF8.GetBytes(text));

    public static RespValue Double(string text) => new(RespKind.Double, bytes: Encoding.UTF8.GetBytes(text));

    public static RespValue Boolean(bool value) => new(RespKind.Boolean, value ? 1 : 0);

    public static RespValue Array(params RespValue[] items) => new(RespKind.Array, items: items);

    public static RespValue Map(params RespValue[] keysAndValues) => new(RespKind.Map, items: keysAndValues);

    public static RespValue Pairs(params RespValue[] keysAndValues) => new(RespKind.Pairs, items: keysAndValues);

    public static RespValue NestedMap(params RespValue[] keysAndValues) => new(RespKind.NestedMap, items: keysAndValues);

    public static RespValue Set(params RespValue[] items) => new(RespKind.Set, items: items);

    public static RespValue Push(params RespValue[] items) => new(RespKind.Push, items: items);

    public static RespValue Sequence(params RespValue[] replies) => new(RespKind.Sequence, items: replies);

    /// <inheritdoc cref="RespKind.Encoded"/>
    public static RespValue Encoded(ReadOnlyMemory<byte> bytes, long payloadBytes) => new(RespKind.Encoded, payloadBytes, bytes);

    /// <summary>Rebuilds a reply from its properties.</summary>
    public static RespValue Of(RespKind kind, long number, ReadOnlyMemory<byte> bytes, RespValue[] items) =>
        new(kind, number, bytes, kind is (>= RespKind.Array and <= RespKind.Push) or RespKind.Sequence ? items : null);

    /// <summary>Marks an error as caused by a limit. Its text is then logged, so it must not contain keys or values.</summary>
    public RespValue WithLimit(RedisLimit limit) => this with { Limit = limit };

    /// <summary>Formats the reply for tests and debugging.</summary>
    public override string ToString() => Kind switch
    {
        RespKind.Null or RespKind.NullArray => Kind.ToString(),
        RespKind.Integer or RespKind.Boolean => FormattableString.Invariant($"{Kind} {Number}"),
        _ => _items is null ? $"{Kind} {Encoding.UTF8.GetString(Bytes.Span)}" : $"{Kind} [{string.Join(", ", _items)}]",
    };
}
