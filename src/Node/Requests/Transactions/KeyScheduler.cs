using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a batch of operations on one key must do before it commits.</summary>
internal enum KeyTurn
{
    /// <summary>Nothing else of this node writes the key.</summary>
    Free,

    /// <summary>An earlier write may still take effect, so the batch must settle the key first.</summary>
    Uncertain,

    /// <summary>A transaction is going to write the key. A batch that writes must queue behind it, or the two would conflict.</summary>
    InTransaction,
}

/// <summary>Runs the operations that use only one key.</summary>
internal abstract class OneKeyQueue(byte[] key)
{
    public byte[] Key => key;
}

/// <summary>Orders a node's work on each key: it records what is in progress, and what new work must wait for. Thread-safe.</summary>
/// <remarks>
/// <code>
/// A key has            New work on that key
/// a queue              joins that queue, if it uses no other key
/// a transaction        joins that transaction's executor, if it writes or uses other keys
/// an uncertain write   waits until the key is settled
/// </code>
/// <para>The first rule keeps the order of a connection's commands on a key. The second only turns conflicts into batches. The third keeps
/// a Redis write that was reported as uncertain from taking effect after a later command.</para>
/// <para>A key has an entry only while it has one of the three. There is one shard for each event loop, so the queues of different loops do
/// not contend for a lock.</para>
/// </remarks>
internal sealed class KeyScheduler(IEventLoops loops)
{
    /// <summary>The memory of an entry besides its key.</summary>
    private const int EntryBytes = 64;

    private readonly Shard[] _shards = [.. Enumerable.Range(0, loops.LoopCount).Select(_ => new Shard())];
    private long _uncertainBytes;

    public IEventLoops Loops => loops;

    /// <summary>The memory of the keys with an uncertain write. It is nearly always zero.</summary>
    public long UncertainBytes => Volatile.Read(ref _uncertainBytes);

    /// <summary>The index of the loop that has a key's queue.</summary>
    public int LoopOf(ReadOnlyMemory<byte> key) => _shards.Length == 1 ? 0 : loops.LoopOf(Token.Of(key.Span));

    public KeyTurn TurnOf(ReadOnlyMemory<byte> key) => Find(key) switch
    {
        { IsUncertain: true } => KeyTurn.Uncertain,
        { Executor: not null } => KeyTurn.InTransaction,
        _ => KeyTurn.Free,
    };

    public OneKeyQueue? QueueOf(ReadOnlyMemory<byte> key) => Find(key).Queue;

    /// <summary>Returns a key's queue, and creates it if there is none. Must be called on the key's loop.</summary>
    public OneKeyQueue GetOrAddQueue(byte[] key, Func<byte[], OneKeyQueue> create)
    {
        var shard = _shards[LoopOf(key)];
        lock (shard.Gate)
        {
            ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(shard.Entries, key, out _);
            var queue = entry.Queue ?? create(key);
            entry = entry with { Queue = queue };
            return queue;
        }
    }

    public void RemoveQueue(OneKeyQueue queue) => Update(queue.Key, queue, static (entry, queue) =>
    {
        Invariant.Assert(entry.Queue == queue);
        return entry with { Queue = null };
    });

    /// <summary>The executor of a transaction that is going to write one of this one's declared keys; null if there is none.</summary>
    public TransactionExecutor? ExecutorFor(Transaction transaction)
    {
        foreach (var key in transaction.Writes.Concat(transaction.Reads))
        {
            if (Find(key).Executor is { } executor) return executor;
        }

        return null;
    }

    /// <summary>Makes later work on a transaction's written keys queue in its executor.</summary>
    public void AddTransaction(SubmittedTransaction member, TransactionExecutor executor)
    {
        foreach (var key in member.Transaction.Writes)
            Update(key, (member, executor), static (entry, added) => entry with { LastWriter = added.member, Executor = added.executor });
    }

    /// <summary>Frees the keys that no later transaction is going to write.</summary>
    public void RemoveTransaction(SubmittedTransaction member)
    {
        foreach (var key in member.Transaction.Writes) Update(key, member, static (entry, ended) => entry.Without(ended));
    }

    public bool IsUncertain(ReadOnlyMemory<byte> key) => UncertainBytes > 0 && Find(key).IsUncertain;

    public void MarkUncertain(byte[] key)
    {
        var shard = _shards[LoopOf(key)];
        lock (shard.Gate)
        {
            // The entry may stay for long, so it must not keep a transaction's key, which can be a slice of a large request.
            shard.Entries.Remove(key, out var entry);
            shard.Entries.Add(key, entry with { IsUncertain = true });
            if (!entry.IsUncertain) Interlocked.Add(ref _uncertainBytes, EntryBytes + key.Length);
        }
    }

    public void MarkSettled(byte[] key)
    {
        var before = Update(key, false, static (entry, isUncertain) => entry with { IsUncertain = isUncertain });
        if (before.IsUncertain) Interlocked.Add(ref _uncertainBytes, -(EntryBytes + key.Length));
    }

    /// <summary>Lists up to a number of the keys that have an uncertain write.</summary>
    public List<ReadOnlyMemory<byte>> ListUncertain(int limit = int.MaxValue)
    {
        List<ReadOnlyMemory<byte>> keys = [];
        foreach (var shard in _shards)
        {
            lock (shard.Gate)
                keys.AddRange(shard.Entries.Where(pair => pair.Value.IsUncertain).Select(pair => pair.Key).Take(limit - keys.Count));
        }

        return keys;
    }

    private Entry Find(ReadOnlyMemory<byte> key)
    {
        var shard = _shards[LoopOf(key)];
        lock (shard.Gate) return shard.Entries.TryGetValue(key, out var entry) ? entry : default;
    }

    /// <summary>Changes a key's entry, removes it if it is then empty, and returns the previous one.</summary>
    private Entry Update<TArgument>(ReadOnlyMemory<byte> key, TArgument argument, Func<Entry, TArgument, Entry> change)
    {
        var shard = _shards[LoopOf(key)];
        lock (shard.Gate)
        {
            ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(shard.Entries, key, out _);
            var before = entry;
            entry = change(before, argument);
            if (entry.IsEmpty) shard.Entries.Remove(key);
            return before;
        }
    }

    /// <param name="Queue">The queue of the key's one-key operations.</param>
    /// <param name="LastWriter">The last transaction that is going to write the key.</param>
    /// <param name="Executor">That transaction's executor.</param>
    /// <param name="IsUncertain">True if the last write of the key's queue may still take effect.</param>
    private readonly record struct Entry(
        OneKeyQueue? Queue, SubmittedTransaction? LastWriter, TransactionExecutor? Executor, bool IsUncertain)
    {
        public bool IsEmpty => Queue is null && LastWriter is null && !IsUncertain;

        public Entry Without(SubmittedTransaction ended) => LastWriter == ended ? this with { LastWriter = null, Executor = null } : this;
    }

    private sealed class Shard
    {
        public Lock Gate { get; } = new();

        public Dictionary<ReadOnlyMemory<byte>, Entry> Entries { get; } = new(KeyComparer.Instance);
    }
}
