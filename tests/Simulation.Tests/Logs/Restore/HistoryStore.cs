using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One version of a key in a <see cref="HistoryStore"/>.</summary>
/// <param name="Value">The value.</param>
/// <param name="Number">Orders the writes of the store. A context is the number of the last write that a read has seen.</param>
/// <param name="WrittenAt">Unix milliseconds.</param>
/// <param name="IsRestored">True if a restore has written it.</param>
internal sealed record StoredVersion(ReadOnlyMemory<byte> Value, long Number, long WrittenAt, bool IsRestored = false);

/// <summary>
/// A cluster without faults, whose requests take a random time. It remembers every earlier value, so that a backup can copy each key as of
/// another moment.
/// </summary>
internal sealed class HistoryStore(EventQueue events, Chance chance) : IKeyValueStore
{
    private const int PageKeys = 25;

    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly Dictionary<string, List<(long At, StoredVersion[] Versions)>> _history = new(StringComparer.Ordinal);
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _writes;

    public DateTimeOffset Now => Start.AddTicks(events.Now * TimeSpan.TicksPerMicrosecond);

    /// <summary>The keys that have a value.</summary>
    public IEnumerable<string> Keys => _history.Keys.Where(key => VersionsOf(key).Length > 0).Order(StringComparer.Ordinal);

    public Task WhenServing => Task.CompletedTask;

    public StoredVersion[] VersionsOf(string key) => _history.TryGetValue(key, out var changes) ? changes[^1].Versions : [];

    /// <summary>Copies each key as of a random moment between a start and now.</summary>
    public Dictionary<string, StoredVersion[]> CopySince(long start) => _history
        .Where(key => !ReservedKeys.IsInternal(Encoding.UTF8.GetBytes(key.Key)))
        .Select(key => (key.Key, Versions: AsOf(key.Value, start + chance.Between(0, (int)(events.Now - start)))))
        .Where(key => key.Versions.Length > 0)
        .ToDictionary(key => key.Key, key => key.Versions);

    /// <summary>Replaces a key's versions with those of a backup, which keep their times.</summary>
    public void Load(string key, IEnumerable<StoredVersion> versions) =>
        Set(key, [.. versions.Select(version => version with { Number = ++_writes, IsRestored = true })]);

    public void Put(string key, ReadOnlyMemory<byte> value) => Set(key, [NewVersion(value)]);

    public void Remove(string key) => Set(key, []);

    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) => DelayAsync(() => Apply(request));

    public async Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        [.. await Task.WhenAll(gets.Gets.Select(get => SendAsync(get, cancellationToken))).ConfigureAwait(false)];

    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) => DelayAsync(() =>
    {
        var prefix = Text(list.Prefix);
        var from = Text(list.From);
        var keys = _history.Keys
            .Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, from) >= 0)
            .Where(key => VersionsOf(key).Length > 0)
            .Order(StringComparer.Ordinal)
            .Take(PageKeys + 1)
            .ToList();
        var rows = keys.Take(PageKeys).Select(key => new ScanRow(Encoding.UTF8.GetBytes(key), (Found)Read(key, omitsValues: true)));
        return new KeyPage([.. rows], keys.Count > PageKeys ? Encoding.UTF8.GetBytes(keys[^1]) : default);
    });

    private static StoredVersion[] AsOf(List<(long At, StoredVersion[] Versions)> changes, long time) =>
        changes.FindLast(change => change.At <= time).Versions ?? [];

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private ClientReply Apply(ClientRequest request)
    {
        var key = Text(request.Key);
        if (request is Get) return Read(key, omitsValues: false);
        var seen = request.Context.IsEmpty ? 0 : BitConverter.ToInt64(request.Context.Span);
        var unseen = VersionsOf(key).Where(version => version.Number > seen).ToList();
        if (request is not Put put)
        {
            Set(key, [.. unseen]);
            return new Deleted(default, "", "");
        }

        if (put.Condition.Kind == WriteConditionKind.DoesNotExist && unseen.Count > 0) return new PreconditionFailed("", "");
        Set(key, [.. unseen, NewVersion(put.Value)]);
        return new Written(default, "", "");
    }

    private ClientReply Read(string key, bool omitsValues)
    {
        var context = BitConverter.GetBytes(_writes);
        var versions = VersionsOf(key);
        if (versions.Length == 0) return new NotFound(context);
        var text = versions.Any(version => version.IsRestored) ? "[restored.1,1]" : "[n1,1]";
        var values = versions.Select(version => new VersionedValue(omitsValues ? default : version.Value, "", false, text)
        {
            WrittenAt = HybridTimestamp.Of(version.WrittenAt),
        });
        return new Found([.. values], context, "", text, IsSloppy: false) { IsAgreed = true };
    }

    private StoredVersion NewVersion(ReadOnlyMemory<byte> value) => new(value, ++_writes, Now.ToUnixTimeMilliseconds());

    private void Set(string key, StoredVersion[] versions)
    {
        _history.TryAdd(key, []);
        _history[key].Add((events.Now, versions));
    }

    private Task<ClientReply> DelayAsync(Func<ClientReply> execute)
    {
        if (Environment.CurrentManagedThreadId != _thread) throw new SimulationFault("A continuation has left the simulation's thread.");
        var reply = new TaskCompletionSource<ClientReply>();
        events.After(chance.Between(100, 20_000), () =>
        {
            var result = execute();
            events.After(chance.Between(100, 20_000), () => reply.SetResult(result));
        });
        return reply.Task;
    }
}
