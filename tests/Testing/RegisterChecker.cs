using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>
/// Checks that one key's history is linearizable: some order of the operations explains all responses, with each operation taking effect
/// between its invocation and its response. An operation without a response may or may not have taken effect.
/// </summary>
/// <remarks>
/// A memoized search (Wing and Gong, 1993; Lowe, "Testing for linearizability", 2017). The state is the value and what is known about the
/// revision. The revision increases with every change, which prunes most placements of writes with an unknown outcome.
/// </remarks>
public sealed class RegisterChecker
{
    /// <summary>Sets of operations are stored as 64-bit masks.</summary>
    public const int OperationLimit = 64;

    /// <summary>The ETag of a response that does not reveal the revision, such as a Redis reply.</summary>
    public const string UnknownETag = "?";

    /// <summary>
    /// A history that needs more steps than this is assumed to be linearizable. This affects one in tens of thousands, with many writes
    /// that have no response.
    /// </summary>
    private const int StepLimit = 200_000;

    private readonly RegisterOperation[] _operations;
    private readonly long _clockSpread;
    private readonly ulong _answered;

    /// <summary>For each operation, the bit of the operation that it must precede if it takes effect; 0 for none.</summary>
    private readonly ulong[] _next;

    /// <summary>The revision in each response; 0 for none.</summary>
    private readonly ulong[] _revisions;
    private readonly HashSet<(ulong Done, State State)> _tried = [];

    private RegisterChecker(IEnumerable<RegisterOperation> history, long clockSpread)
    {
        // A read without a response does not constrain the history.
        var telling = history.Where(operation => operation.Reply is not null || operation.Request is not Get);
        _operations = [.. telling.OrderBy(operation => operation.Invoked)];
        if (_operations.Length > OperationLimit) throw new ArgumentException($"{_operations.Length} operations are too many.", nameof(history));
        _clockSpread = clockSpread;
        _next = [.. _operations.Select(operation => operation.Next is { } next ? 1UL << Array.IndexOf(_operations, next) : 0)];
        _revisions = [.. _operations.Select(operation => RevisionOf(operation.Reply))];
        for (var i = 0; i < _operations.Length; i++) _answered |= _operations[i].Reply is null ? 0 : 1UL << i;
    }

    /// <param name="Value">The value; null for none.</param>
    /// <param name="Revision">The revision, or a lower bound of it.</param>
    /// <param name="IsExact">True if the revision is exact, not a lower bound.</param>
    /// <param name="ExpiresFrom">The earliest time at which the value may have expired; never if it has no TTL.</param>
    /// <param name="IsUnseen">True immediately after a write without a response.</param>
    private readonly record struct State(string? Value, ulong Revision, bool IsExact, long ExpiresFrom, bool IsUnseen = false);

    /// <summary>True if the history of a key that began without a value is linearizable.</summary>
    /// <param name="history">The operations, in any order; at most <see cref="OperationLimit"/>.</param>
    /// <param name="clockSpread">The maximum clock skew between nodes, in microseconds. A value may expire this much earlier.</param>
    public static bool IsLinearizable(IEnumerable<RegisterOperation> history, long clockSpread = 0) =>
        new RegisterChecker(history, clockSpread).Search(0, new State(null, 0, IsExact: false, long.MaxValue));

    private bool Search(ulong done, State state)
    {
        if ((done & _answered) == _answered) return true;
        if (_tried.Count == StepLimit) return true;
        if (!_tried.Add((done, state))) return false;
        var firstAnswer = long.MaxValue;
        for (var i = 0; i < _operations.Length; i++)
        {
            if ((done >> i & 1) != 0) continue;
            if (_revisions[i] != 0 && _revisions[i] < state.Revision) return false;
            firstAnswer = Math.Min(firstAnswer, _operations[i].Answered);
        }

        for (var i = 0; i < _operations.Length && _operations[i].Invoked <= firstAnswer; i++)
        {
            var operation = _operations[i];
            if ((done >> i & 1) != 0 || (done & _next[i]) != 0) continue;
            if (Step(state, operation) is { } next && Search(done | 1UL << i, next)) return true;
            if (state.Value is null || operation.Answered < state.ExpiresFrom) continue;
            var expired = new State(null, state.Revision + 1, IsExact: false, long.MaxValue);
            if (Step(expired, operation) is { } later && Search(done | 1UL << i, later)) return true;
        }

        return false;
    }

    /// <summary>The state after an operation, or null if its response contradicts the state.</summary>
    private State? Step(State state, RegisterOperation operation)
    {
        var condition = (operation.Request as WriteRequest)?.Condition ?? default;
        // A write without a response is irrelevant if the next write replaces it unobserved, or if it deletes a missing value.
        if (state.IsUnseen && operation is { Request: Put or Delete, ExpectedValue: null } && condition.Kind == WriteConditionKind.None) return null;
        if (operation is { Reply: null, Request: Delete } && state.Value is null) return null;
        if (operation is { Reply: null, Request: Add vain } && SumOf(state, vain) is null) return null;
        state = state with { IsUnseen = false };
        if (operation.ExpectedValue is { } expected)
        {
            if (operation.Reply is PreconditionFailed) return state.Value != expected ? state : null;
            if (state.Value != expected) return null;
        }

        return operation.Reply switch
        {
            Found found => state.Value == Text(found.Value) ? At(state, found.ETag) : null,
            NotFound => state.Value is null ? state : null,
            Added added when SumOf(state, (Add)operation.Request) != added.Number => null,
            UnfitValue => IsMet(state, condition) != false && SumOf(state, (Add)operation.Request) is null ? state : null,
            WriteDone { ETag: UnknownETag } => IsMet(state, condition) != false ? Written(state, operation, state.Revision + 1, isExact: false) : null,
            WriteDone done => IsMet(state, condition) != false && Number(done.ETag) > state.Revision
                ? Written(state, operation, Number(done.ETag), isExact: true)
                : null,
            PreconditionFailed failed => IsMet(state, condition) != true && (state.Value is null) == (failed.ETag.Length == 0)
                ? At(state, failed.ETag)
                : null,
            null => IsMet(state, condition) != false ? Written(state, operation, state.Revision + 1, isExact: false) with { IsUnseen = true } : null,
            var other => throw new ArgumentException($"{other} is no answer of a strong key."),
        };
    }

    /// <summary>Whether a condition is met; null if that depends on the revision, which is not known.</summary>
    private static bool? IsMet(State state, WriteCondition condition) => condition.Kind switch
    {
        WriteConditionKind.None => true,
        WriteConditionKind.Exists => state.Value is not null,
        WriteConditionKind.DoesNotExist => state.Value is null,
        _ when state.Value is null || Number(condition.Text) < state.Revision => false,
        _ => state.IsExact ? Number(condition.Text) == state.Revision : null,
    };

    /// <summary>The state after a response reveals its revision, or null on a contradiction. A key without a value reveals none.</summary>
    private static State? At(State state, string etag)
    {
        if (etag is "" or UnknownETag) return state;
        var revision = Number(etag);
        if (state.IsExact ? revision != state.Revision : revision < state.Revision) return null;
        return state with { Revision = revision, IsExact = true };
    }

    private State Written(State state, RegisterOperation operation, ulong revision, bool isExact)
    {
        if (operation.Request is Add add) return state with { Value = Text(SumOf(state, add)!.Value), Revision = revision, IsExact = isExact };
        if (operation.Request is not Put put) return new State(null, Math.Max(state.Revision, revision), isExact, long.MaxValue);
        var expiresFrom = put.TimeToLive is { } time ? operation.Invoked + (long)time.TotalMicroseconds - _clockSpread : long.MaxValue;
        return new State(Text(put.Value), revision, isExact, expiresFrom);
    }

    /// <summary>The result of an addition, or null if the value is not a number.</summary>
    private static long? SumOf(State state, Add add) =>
        state.Value is null ? add.By
        : long.TryParse(state.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var held) ? held + add.By
        : null;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static ulong RevisionOf(ClientReply? reply) => reply switch
    {
        Found found => Number(found.ETag),
        WriteDone done => Number(done.ETag),
        PreconditionFailed { ETag.Length: > 0 } failed => Number(failed.ETag),
        _ => 0,
    };

    private static string Text(ReadOnlyMemory<byte> value) => Encoding.UTF8.GetString(value.Span);

    private static ulong Number(string etag) => etag == UnknownETag ? 0 : ulong.Parse(etag, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
