namespace AkkaKv.Cluster.Tests;

/// <summary>One producer and any number of workers of a job queue library.</summary>
/// <remarks>A job's name selects its behavior; see <see cref="JobNames"/>.</remarks>
internal interface IJobQueue : IAsyncDisposable
{
    /// <summary>The jobs that the producer has enqueued without an error.</summary>
    IReadOnlyCollection<string> Acknowledged { get; }

    /// <summary>The jobs that the workers have run successfully, with one entry for each run.</summary>
    IReadOnlyCollection<string> Completed { get; }

    /// <summary>The library's warnings and errors.</summary>
    string Log { get; }

    /// <summary>Tries once to enqueue each job.</summary>
    Task EnqueueAsync(IEnumerable<string> jobs);

    void StartWorker(int port);

    /// <summary>Reads the number of successful jobs from the library's own records.</summary>
    Task<long> CountSucceededAsync();
}
