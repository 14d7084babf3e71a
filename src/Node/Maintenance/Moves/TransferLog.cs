using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// Persists the progress of this node's incoming transfers in the file <c>transfers</c>, a <see cref="CheckedFile"/> that wraps the
/// TransferState message from <c>akkakv.proto</c>. Thread-safe.
/// </summary>
internal sealed class TransferLog
{
    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly Lock _gate = new();
    private readonly Dictionary<(int Partition, long Epoch), PullProgress> _pulls = [];

    /// <summary>Reads the file if it exists. A damaged file is discarded, because transfers can be repeated.</summary>
    public TransferLog(IFileSystem files, string path)
    {
        _files = files;
        _path = path;
        var state = new Wire.TransferState();
        try
        {
            if (CheckedFile.Read(files, path) is { } bytes) state = Wire.TransferState.Parser.ParseFrom(bytes);
        }
        catch (Exception damage) when (CheckedFile.IsDamage(damage))
        {
            Damage = damage is InvalidDataException ? damage.Message : $"The file {path} cannot be read: {damage.Message}.";
            files.Delete(path);
        }

        foreach (var pull in state.Pulls)
        {
            _pulls[((int)pull.Partition, (long)pull.Epoch)] = new PullProgress(
                (int)pull.Partition, (long)pull.Epoch, [.. pull.Done.Select(replica => new ReplicaId(replica))], new ReplicaId(pull.Source),
                pull.After.ToByteArray(), (long)pull.Bytes)
            {
                IsComplete = pull.IsComplete,
            };
        }
    }

    /// <summary>Why the file was discarded, as a sentence; null if it was not.</summary>
    public string? Damage { get; }

    /// <summary>All transfers with saved progress.</summary>
    public IReadOnlyList<PullProgress> Pulls
    {
        get
        {
            lock (_gate) return [.. _pulls.Values];
        }
    }

    /// <summary>A transfer's saved progress, or its initial state if none is saved.</summary>
    public PullProgress Of(int partition, long epoch)
    {
        lock (_gate) return _pulls.GetValueOrDefault((partition, epoch)) ?? PullProgress.Begin(partition, epoch);
    }

    public bool IsComplete((int Partition, long Epoch) move) => Of(move.Partition, move.Epoch).IsComplete;

    /// <summary>Saves a transfer's progress. Durable when it returns, and not reported if it throws.</summary>
    public void Keep(PullProgress progress)
    {
        lock (_gate)
        {
            var move = (progress.Partition, progress.Epoch);
            Write(_pulls.Values.Where(pull => (pull.Partition, pull.Epoch) != move).Append(progress));
            _pulls[move] = progress;
        }
    }

    /// <summary>Discards the progress of all other moves, which have ended.</summary>
    public void KeepOnly(IReadOnlySet<(int Partition, long Epoch)> moves)
    {
        lock (_gate)
        {
            var over = _pulls.Keys.Where(move => !moves.Contains(move)).ToList();
            if (over.Count == 0) return;
            foreach (var move in over) _pulls.Remove(move);
            try
            {
                Write(_pulls.Values);
            }
            catch (IOException)
            {
                // A move that has ended never starts again with the same epoch, so its entry may stay in the file.
            }
        }
    }

    private void Write(IEnumerable<PullProgress> pulls)
    {
        var state = new Wire.TransferState();
        foreach (var pull in pulls)
        {
            var wire = new Wire.Pull
            {
                Partition = (uint)pull.Partition,
                Epoch = (ulong)pull.Epoch,
                Source = pull.Source.Value,
                After = ByteString.CopyFrom(pull.After.Span),
                Bytes = (ulong)pull.Bytes,
                IsComplete = pull.IsComplete,
            };
            wire.Done.AddRange(pull.Done.Select(replica => replica.Value));
            state.Pulls.Add(wire);
        }

        CheckedFile.Write(_files, _path, state.ToByteArray());
    }
}
