using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>Redis commands that a client pipelines, and the register operation that they amount to.</summary>
/// <param name="Commands">The commands, each as its words.</param>
/// <param name="Request">The operation. The last command's reply is its response.</param>
/// <param name="ExpectedValue">The value that the operation compares with, if any.</param>
public sealed record RedisCall(string[][] Commands, ClientRequest Request, string? ExpectedValue = null);

/// <summary>Generates Redis calls for one key, and translates their replies for the <see cref="RegisterChecker"/>. Thread-safe.</summary>
/// <remarks>
/// Replies are text, such as <c>Bulk 5</c> or <c>Error UNCERTAIN ...</c>. A call whose error promises that nothing was changed is left out
/// of the history, so a read that sees its unique value makes the check fail.
/// </remarks>
public sealed class RedisHistory(string key)
{
    private const string Unknown = RegisterChecker.UnknownETag;
    private const string Script = "local sum = (redis.call('get', KEYS[1]) or 0) + 7; redis.call('set', KEYS[1], sum); return sum";

    private static readonly string[] _errorsWithoutEffect = ["TRYAGAIN", "NOREPLICAS", "LOADING", "EXECABORT"];

    private readonly Lock _lock = new();
    private readonly List<RegisterOperation> _operations = [];
    private int _lastValue;
    private string _seen = "0";

    public bool IsLinearizable => RegisterChecker.IsLinearizable(_operations);

    public RedisCall Get() => new([["GET", key]], new Get(key));

    public RedisCall Set(string value) => new([["SET", key, value]], new Put(key, value));

    public RedisCall SetIfEqual(string value, string expected) => new([["SET", key, value, "IFEQ", expected]], new Put(key, value), expected);

    /// <summary>Chooses a call.</summary>
    /// <param name="dice">A random number that is not negative.</param>
    /// <param name="usesScripts">True to include <c>EVAL</c>.</param>
    public RedisCall Draw(int dice, bool usesScripts)
    {
        // Increments never add up to the next value.
        var value = Interlocked.Add(ref _lastValue, 1000).ToString(CultureInfo.InvariantCulture);
        return (dice % 16) switch
        {
            0 or 1 => Set(value),
            2 => new([["SET", key, value, "NX"]], new Put(key, value) { Condition = new(WriteConditionKind.DoesNotExist) }),
            3 => new([["SET", key, value, "XX"]], new Put(key, value) { Condition = new(WriteConditionKind.Exists) }),
            4 => SetIfEqual(value, Volatile.Read(ref _seen)),
            5 => new([["DEL", key]], new Delete(key) { Condition = new(WriteConditionKind.Exists) }),
            6 or 7 => new([["INCR", key]], new Add(key, 1)),
            8 => new([["MULTI"], ["INCRBY", key, "2"], ["INCRBY", key, "3"], ["EXEC"]], new Add(key, 5)),
            9 => new([["WATCH", key], ["GET", key], ["MULTI"], ["SET", key, value], ["EXEC"]], new Put(key, value)),
            10 when usesScripts => new([["EVAL", Script, "1", key]], new Add(key, 7)),
            _ => Get(),
        };
    }

    /// <summary>Adds a call to the history, and returns the name of its outcome.</summary>
    /// <param name="call">The call.</param>
    /// <param name="invoked">When it was sent, in microseconds.</param>
    /// <param name="replies">Its replies; null if the connection was lost.</param>
    /// <param name="answered">When the last reply arrived.</param>
    public string Record(RedisCall call, long invoked, IReadOnlyList<string>? replies, long answered)
    {
        var last = replies?[^1];
        if (last == "NullArray") return "watched key changed";
        if (last?.Split(' ') is ["Error", var code, ..] && _errorsWithoutEffect.Contains(code)) return code;

        // A transaction that succeeds after WATCH has found the key as the client read it.
        var (request, expected) = (call.Request, call.ExpectedValue);
        if (call.Commands[0][0] == "WATCH" && replies?[1] is { } read)
        {
            if (read == "Null") request = (Put)request with { Condition = new(WriteConditionKind.DoesNotExist) };
            else if (read.Split(' ') is ["Bulk", var value]) expected = value;
        }

        var operation = new RegisterOperation(request, invoked) { ExpectedValue = expected };
        if (last is not null && !last.StartsWith("Error UNCERTAIN", StringComparison.Ordinal)) operation.Told(Translate(request, last), answered);
        lock (_lock) _operations.Add(operation);
        return operation.Reply?.GetType().Name ?? (last is null ? "connection lost" : "UNCERTAIN");
    }

    public override string ToString() =>
        string.Join('\n', _operations.OrderBy(operation => operation.Invoked).Select(operation => $"{operation.Describe(Describe)} {operation.ExpectedValue}"));

    private static string Describe(object message) => message switch
    {
        Put put => $"put {Encoding.UTF8.GetString(put.Value.Span)} {put.Condition.Kind}",
        Add add => $"add {add.By}",
        Added added => $"{added.Number}",
        Found found => Encoding.UTF8.GetString(found.Value.Span),
        _ => message.GetType().Name,
    };

    private ClientReply Translate(ClientRequest request, string reply)
    {
        switch (request, reply.TrimEnd(']').Split(' '))
        {
            case (Protocol.Get, ["Null"]):
                return new NotFound(default);
            case (Protocol.Get, ["Bulk", var value]):
                Volatile.Write(ref _seen, value);
                return new Found([new VersionedValue(Encoding.UTF8.GetBytes(value), "", IsDeleted: false, "")], default, Unknown, "", IsSloppy: false);
            case (Add, [.., "Integer", var sum]):
                return new Added(long.Parse(sum, CultureInfo.InvariantCulture), default, Unknown, "");
            case (Put, [.., "OK"]) or (Delete, ["Integer", "1"]):
                return new Written(default, Unknown, "");
            case (Put put, ["Null"]):
                return new PreconditionFailed(put.Condition.Kind == WriteConditionKind.Exists ? "" : Unknown, "");
            case (Delete, ["Integer", "0"]):
                return new PreconditionFailed("", "");
            default:
                throw new InvalidDataException($"Unexpected reply to {Describe(request)}: {reply}");
        }
    }
}
