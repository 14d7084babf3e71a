using System.Globalization;
using System.Text;

namespace AkkaKv.Cluster.Tests;

/// <summary>A job queue whose producer and workers are programs in the Clients folder.</summary>
/// <remarks>
/// The producer reads one request per line. For a list of job names, it prints <c>queued NAME</c> for each acknowledged job. For
/// <c>count</c>, it prints <c>succeeded NUMBER</c>. Then it prints <c>end of reply</c>. A worker prints <c>completed NAME</c>.
/// </remarks>
internal sealed class ScriptedQueue : IJobQueue
{
    private readonly string[] _program;
    private readonly List<ChildProcess> _processes = [];

    private ScriptedQueue(int producerPort, params string[] program)
    {
        _program = program;
        Start("produce", producerPort);
    }

    public IReadOnlyCollection<string> Acknowledged => ValuesOf("queued ");

    public IReadOnlyCollection<string> Completed => ValuesOf("completed ");

    public string Log => string.Join('\n', Lines.Where(line => line.Split(' ')[0] is not ("queued" or "completed" or "succeeded" or "end")));

    private IEnumerable<string> Lines => _processes.SelectMany(process => process.Log.Split('\n', StringSplitOptions.RemoveEmptyEntries));

    public static ScriptedQueue BullMq(int producerPort) => new(producerPort, ClientScripts.NodeJs, "bullmq.cjs");

    public static ScriptedQueue Celery(int producerPort) => new(producerPort, ClientScripts.Python, "celery_jobs.py");

    public Task EnqueueAsync(IEnumerable<string> jobs) => CallProducerAsync(string.Join(' ', jobs));

    public void StartWorker(int port) => Start("work", port);

    public async Task<long> CountSucceededAsync()
    {
        await CallProducerAsync("count");
        return long.Parse(ValuesOf("succeeded ")[^1], CultureInfo.InvariantCulture);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes) await process.DisposeAsync();
    }

    private void Start(string role, int port) => _processes.Add(new ChildProcess([.. _program, role, $"{port}"], ClientScripts.Folder));

    private async Task CallProducerAsync(string request)
    {
        var producer = _processes[0];
        await producer.Input.WriteAsync(Encoding.ASCII.GetBytes(request + "\n"));
        await producer.Input.FlushAsync();
        await producer.WaitForLineAsync("end of reply", TimeSpan.FromMinutes(2));
    }

    private List<string> ValuesOf(string prefix) =>
        [.. Lines.Where(line => line.StartsWith(prefix, StringComparison.Ordinal)).Select(line => line[prefix.Length..])];
}
