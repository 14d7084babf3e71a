namespace AkkaKv.Cli;

/// <summary>Holds the elements of a collection until all have been read, in batches that can be retrieved in any order.</summary>
internal sealed class ElementSpool : IDisposable
{
    private readonly SpillStream _data;
    private readonly BinaryWriter _writer;
    private readonly BinaryReader _reader;
    private long _end;

    /// <param name="directory">Holds the temporary file; null for the system's temporary directory.</param>
    public ElementSpool(string? directory)
    {
        _data = new SpillStream(directory);
        _writer = new BinaryWriter(_data);
        _reader = new BinaryReader(_data);
    }

    /// <summary>Stores a batch, and returns its address.</summary>
    public long Add(IReadOnlyList<ReadOnlyMemory<byte>[]> elements)
    {
        var address = _end;
        if (_data.Position != address) _data.Position = address;
        _writer.Write(elements.Count);
        foreach (var element in elements)
        {
            _writer.Write(element.Length);
            foreach (var text in element)
            {
                _writer.Write(text.Length);
                _writer.Write(text.Span);
            }
        }

        _end = _data.Position;
        return address;
    }

    public List<ReadOnlyMemory<byte>[]> Read(long address)
    {
        _data.Position = address;
        var count = _reader.ReadInt32();
        var elements = new List<ReadOnlyMemory<byte>[]>(count);
        while (elements.Count < count)
        {
            var element = new ReadOnlyMemory<byte>[_reader.ReadInt32()];
            for (var i = 0; i < element.Length; i++) element[i] = _reader.ReadBytes(_reader.ReadInt32());
            elements.Add(element);
        }

        return elements;
    }

    public void Dispose()
    {
        _writer.Dispose();
        _reader.Dispose();
        _data.Dispose();
    }
}
