using AkkaKv.Node;
using Element = System.ReadOnlyMemory<byte>[];

namespace AkkaKv.Cli;

/// <summary>A stable external merge sort of elements, by a number and then by their first string.</summary>
/// <remarks>It holds one run in memory while elements are added, and one batch of each run while they are read.</remarks>
/// <param name="rankOf">Computes the number.</param>
/// <param name="runBytes">The memory for one run.</param>
internal sealed class ElementSorter(Func<Element, double> rankOf, int runBytes = 16 * 1024 * 1024) : IDisposable
{
    /// <summary>The memory of a string in addition to its bytes.</summary>
    private const int StringOverheadBytes = 64;

    private readonly ElementSpool _spool = new(directory: null);

    /// <summary>The addresses of the batches of each sorted run.</summary>
    private readonly List<List<long>> _runs = [];
    private readonly List<Element> _unsorted = [];
    private long _unsortedBytes;

    public void Add(Element element)
    {
        _unsorted.Add(element);
        _unsortedBytes += element.Sum(text => text.Length + StringOverheadBytes);
        if (_unsortedBytes >= runBytes) WriteRun();
    }

    public IEnumerable<Element> Read()
    {
        WriteRun();
        var heads = new PriorityQueue<IEnumerator<Element>, SortKey>();
        for (var run = 0; run < _runs.Count; run++) Advance(_runs[run].SelectMany(_spool.Read).GetEnumerator(), run);
        while (heads.TryDequeue(out var reader, out var key))
        {
            yield return reader.Current;
            Advance(reader, key.Run);
        }

        void Advance(IEnumerator<Element> reader, int run)
        {
            if (reader.MoveNext()) heads.Enqueue(reader, KeyOf(reader.Current, run));
        }
    }

    public void Dispose() => _spool.Dispose();

    private void WriteRun()
    {
        var batches = CollectionPart.Split(0, _unsorted.OrderBy(element => KeyOf(element, run: 0)), hasMore: true);
        _runs.Add([.. batches.Select(batch => _spool.Add(batch.Elements))]);
        _unsorted.Clear();
        _unsortedBytes = 0;
    }

    private SortKey KeyOf(Element element, int run) => new(rankOf(element), element[0], run);

    private readonly record struct SortKey(double Rank, ReadOnlyMemory<byte> Name, int Run) : IComparable<SortKey>
    {
        public int CompareTo(SortKey other)
        {
            var order = Rank.CompareTo(other.Rank);
            if (order == 0) order = Name.Span.SequenceCompareTo(other.Name.Span);
            return order == 0 ? Run.CompareTo(other.Run) : order;
        }
    }
}
