namespace AkkaKv.Cli;

/// <summary>Tells the user how the source is interpreted. Each distinct notice is printed once.</summary>
internal sealed class ImportNotices(Action<string> print)
{
    private const int Limit = 100;

    private readonly HashSet<string> _printed = new(StringComparer.Ordinal);

    public void Add(string notice)
    {
        if (_printed.Count < Limit && _printed.Add(notice))
            print(notice);
    }
}
