using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The keys whose value in the cluster differs from the backup's. A long list moves to a temporary file.</summary>
/// <remarks>Keys may be added concurrently, but not while they are read.</remarks>
internal sealed class ConflictingKeys : IDisposable
{
    private readonly Lock _gate = new();

    /// <summary>One key on each line, in base64.</summary>
    private SpillStream _lines = new();

    /// <summary>Adds the keys of a chunk, except the undecided ones, and returns the chunk.</summary>
    public RestoreChunkResponse Add(RestoreChunkResponse chunk)
    {
        if (chunk.Conflicts64 is { } keys) Add(keys);
        // A 0.5.0 node names only one key.
        else if (chunk.Conflicts > (chunk.Undecided64?.Count ?? 0))
            Add([Convert.ToBase64String(Encoding.UTF8.GetBytes(chunk.ConflictingKey ?? ""))]);
        return chunk;
    }

    public void Add(IEnumerable<string> keys64)
    {
        lock (_gate)
        {
            _lines.Seek(0, SeekOrigin.End);
            foreach (var key in keys64) _lines.Write(Encoding.ASCII.GetBytes(key + "\n"));
        }
    }

    public void Clear()
    {
        _lines.Dispose();
        _lines = new SpillStream();
    }

    public IEnumerable<byte[]> Read()
    {
        _lines.Position = 0;
        using var reader = new StreamReader(_lines, Encoding.ASCII, leaveOpen: true);
        while (reader.ReadLine() is { } line) yield return Convert.FromBase64String(line);
    }

    public void Dispose() => _lines.Dispose();
}
