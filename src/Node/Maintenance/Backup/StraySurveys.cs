namespace AkkaKv.Node;

/// <summary>Keeps the <see cref="StraySurvey"/>s of the most recent runs. A run whose survey was evicted repeats it. Thread-safe.</summary>
/// <param name="source">The cluster.</param>
internal sealed class StraySurveys(IExportSource source)
{
    private const int Limit = 8;

    private readonly Lock _gate = new();

    /// <summary>The least recently used comes first.</summary>
    private readonly OrderedDictionary<string, StraySurvey> _surveys = [];

    /// <param name="run">A name that the run did not have before it began; null for no survey.</param>
    public StraySurvey? Of(string? run)
    {
        if (run is null) return null;
        lock (_gate)
        {
            if (!_surveys.Remove(run, out var survey)) survey = new StraySurvey(source);
            if (_surveys.Count == Limit) _surveys.RemoveAt(0);
            _surveys.Add(run, survey);
            return survey;
        }
    }
}
