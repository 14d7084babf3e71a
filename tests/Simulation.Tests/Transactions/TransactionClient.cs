using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Sends random requests to random nodes, retries them under their write IDs, and records what it observes.</summary>
internal sealed class TransactionClient(TransactionRun run)
{
    private readonly NodeWriter _writer = new(new NodeClock(run.Simulation.Events), run.Simulation.Chance.Guid);

    /// <summary>The value that each version has been seen with. No value is written twice, so a version condition is one on the value.</summary>
    private readonly Dictionary<(int Key, string Version), long> _versions = [];

    private Chance Chance => run.Simulation.Chance;

    private long Now => run.Simulation.Events.Now;

    public static long NumberOf(ReadOnlyMemory<byte> value) => value.IsEmpty ? 0 : long.Parse(value.Span, CultureInfo.InvariantCulture);

    public async Task RunAsync()
    {
        for (var call = 0; call < run.Workload.CallsPerClient; call++)
        {
            await run.DelayAsync(Chance.Between(0, Chance.Of(0.8) ? 2 : 100));
            var keys = run.Keys.ToList();
            Chance.Shuffle(keys);
            await CallAsync(Chance.OneOf(run.Workload.Calls), keys[0], keys[1]);
        }
    }

    /// <summary>Sends a single-key request or a transaction. Returns null if its outcome is unknown.</summary>
    public async Task<ClientReply?> SendAsync(IClientRequest request, SimNode? node = null)
    {
        var (invoked, reply) = (Now, await RetryAsync(request, node));
        var transaction = request as Transact ?? new Transact([], [(ClientRequest)request]);
        run.Cover($"{request.GetType().Name}: {reply?.GetType().Name ?? "unknown"}");
        if (reply is RequestFailure and not ConditionFailed) return reply;
        var seen = ValuesOf(reply);
        var text = $"{request.GetType().Name} {Describe(transaction)} -> {reply?.GetType().Name} {string.Join(' ', seen ?? [])}";
        run.History.Add(new ObservedCall(text, invoked, reply is null ? null : Now, values => Replay(transaction, reply, seen, values)));
        foreach (var add in transaction.Operations.OfType<Add>().Where(_ => reply is not null)) run.Acknowledged[IndexOf(add.Key)] |= add.By;
        return reply;
    }

    private static int IndexOf(ReadOnlyMemory<byte> key) => key.Span[^1] - '0';

    private static long[]? ValuesOf(ClientReply? reply) => reply switch
    {
        Transacted done => [.. done.Results.Select(result => NumberOf(result.Value))],
        Found found => [NumberOf(found.Value)],
        Added added => [added.Number],
        NotFound or WriteDone => [0],
        _ => null,
    };

    private static string Describe(Transact request) => string.Join(", ", [
        .. request.Conditions.Select(condition => $"if {IndexOf(condition.Key)} {condition.Kind} {condition.Version}"),
        .. request.Operations.Select(one => $"{one.GetType().Name} {IndexOf(one.Key)} {(one is Put put ? NumberOf(put.Value) : (one as Add)?.By)}"),
    ]);

    private Task CallAsync(CallKind kind, string one, string other)
    {
        var bit = run.NextBit();
        var value = bit.ToString(CultureInfo.InvariantCulture);
        if (kind == CallKind.Add) run.SingleKeyBits |= bit;
        if (kind == CallKind.PutExpiring) run.History.Add(new ObservedCall($"{bit} may expire", Now, null, values => Expire(values, bit)));
        return kind switch
        {
            CallKind.Get => SendAsync(new Get(one)),
            CallKind.Put => SendAsync(new Put(one, value)),
            CallKind.PutExpiring => SendAsync(new Put(one, value) { TimeToLive = TimeSpan.FromMilliseconds(Chance.Between(5, 120)) }),
            CallKind.Delete => SendAsync(new Delete(one)),
            CallKind.Add => SendAsync(new Add(one, bit)),
            CallKind.Pipeline => run.Pipelines.SendAsync(),
            CallKind.ReadAll => run.Pipelines.ReadAllAsync(),
            CallKind.List => ListAsync(),
            CallKind.ReadTwo => SendAsync(new Transact([], [new Get(one), new Get(other)])),
            CallKind.PutTwo => SendAsync(new Transact([], [new Put(one, value), new Put(other, value)])),
            CallKind.AddTwo => SendAsync(new Transact([], [new Add(one, bit), new Add(other, bit)])),
            CallKind.ReadAndPut => SendAsync(new Transact([], [new Get(one), new Put(other, value)])),
            CallKind.Move => SendAsync(new Transact([TransactionCondition.Exists(one)], [new Get(one), new Delete(one), new Put(other, value)])),
            CallKind.CompareAndSet => CompareAndSetAsync([one, other], value),
            CallKind.BlindPutTwo => RunBodyAsync($"blind put {one} {other} {bit}", (_, set) =>
            {
                set(run.Keys.IndexOf(one), bit);
                set(run.Keys.IndexOf(other), bit);
                return 0;
            }),
            _ => RunBodyAsync($"follow {one} {bit}", (get, set) =>
            {
                var key = (int)(get(run.Keys.IndexOf(one)) % run.Keys.Length);
                var old = get(key);
                set(key, bit);
                return old;
            }),
        };
    }

    private static bool Expire(long[] values, long value)
    {
        values.AsSpan().Replace(value, 0);
        return true;
    }

    private bool Replay(Transact request, ClientReply? reply, long[]? seen, long[] values)
    {
        foreach (var (index, condition) in request.Conditions.Index())
        {
            var key = IndexOf(condition.Key);
            var holds = condition.Kind == TransactionConditionKind.Exists ? values[key] != 0 : values[key] == _versions[(key, condition.Version)];
            if (!holds) return reply is ConditionFailed failed && failed.Index == index;
        }

        long[] results = [.. request.Operations.Select(operation => Apply(operation, ref values[IndexOf(operation.Key)]))];
        return reply is null || (seen is not null && results.SequenceEqual(seen));
    }

    private static long Apply(ClientRequest operation, ref long value)
    {
        value = operation switch { Put put => NumberOf(put.Value), Add add => value + add.By, Delete => 0, _ => value };
        return operation is Get or Add ? value : 0;
    }

    private async Task CompareAndSetAsync(string[] keys, string value)
    {
        var (node, reservation) = (run.AnyNode(), Chance.Of(0.5) ? Chance.Guid() : Guid.Empty);
        var read = new Transact([], [.. keys.Select(key => new Get(key))]);
        var reply = reservation == Guid.Empty
            ? await SendAsync(read)
            : await RetryAsync(read with { Reservation = reservation, ReservesFor = TimeSpan.FromMilliseconds(50) }, node);
        if (reply is not Transacted done) return;
        foreach (var (key, result) in keys.Zip(done.Results)) _versions[(run.Keys.IndexOf(key), result.Version)] = NumberOf(result.Value);
        ImmutableArray<TransactionCondition> conditions =
        [
            .. keys.Zip(done.Results, (key, result) => result.Exists ? TransactionCondition.VersionIs(key, result.Version) : TransactionCondition.DoesNotExist(key)),
        ];
        await SendAsync(new Transact(conditions, [new Put(keys[0], value)]) { Reservation = reservation }, node);
    }

    private async Task RunBodyAsync(string text, Func<Func<int, long>, Action<int, long>, long> body)
    {
        var (invoked, node, result) = (Now, run.AnyNode(), 0L);
        var transaction = new Transaction(view =>
        {
            result = body(key => NumberOf(view.Get(KeyOf(key))?.Bytes ?? default), (key, value) => view.Set(KeyOf(key), new(NumberText.ToBytes(value))));
            return ValueTask.CompletedTask;
        });
        var reply = await run.CallAsync(node, async () =>
            await node.Transactions.Engine.RunAsync(transaction, TransactionRun.Timeout) ?? (ClientReply)new Transacted([]));
        run.Cover($"body: {reply.GetType().Name}");
        if (reply is not (Transacted or RequestTimeout)) return;
        run.History.Add(new ObservedCall(
            $"{text} -> {result}", invoked, reply is Transacted ? Now : null,
            values => body(key => values[key], (key, value) => values[key] = value) == result || reply is RequestTimeout));

        byte[] KeyOf(int index) => Encoding.UTF8.GetBytes(run.Keys[index]);
    }

    private async Task ListAsync()
    {
        var (node, missing) = (run.AnyNode(), run.Acknowledged.ToArray());
        var list = new ListKeys("key") { R = Consistency.Quorum, Timeout = TransactionRun.Timeout };
        if (await run.CallAsync(node, () => node.Transactions.RouteAsync(list)) is not KeyPage { Next.IsEmpty: true } page) return;
        foreach (var row in page.Rows) missing[IndexOf(row.Key)] &= ~NumberOf(row.Row.Value);
        if (missing.Any(bits => bits != 0)) throw new SimulationFault($"A listing lacks acknowledged writes: {string.Join(' ', missing)}.");
        run.Cover("listed");
    }

    private async Task<ClientReply?> RetryAsync(IClientRequest request, SimNode? first)
    {
        var id = _writer.Next();
        for (var attempt = 0; attempt < 4; attempt++)
        {
            var (node, sent) = ((attempt == 0 ? first : null) ?? run.AnyNode(), run.Bugs.WriteIdOf(id));
            var reply = await run.CallAsync(node, () => request switch
            {
                Transact transaction => node.Transactions.Handler.RunAsync(transaction with { WriteId = sent }, TransactionRun.Timeout),
                WriteRequest write => run.Bugs.SendSingleAsync(node, write with { WriteId = sent, Timeout = TransactionRun.Timeout }),
                _ => run.Bugs.SendSingleAsync(node, (Get)request with { Timeout = TransactionRun.Timeout }),
            });
            if (reply is RequestTimeout) id = id.AsRetry();
            else if (!id.IsRetry || reply is ConditionFailed or not RequestFailure) return reply;
            run.Cover("retried");
        }

        return null;
    }
}
