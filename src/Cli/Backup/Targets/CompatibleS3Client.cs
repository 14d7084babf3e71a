using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;

namespace AkkaKv.Cli;

/// <summary>A client for a service other than Amazon S3. It omits the query parameter <c>x-id</c>, which some services reject.</summary>
internal sealed class CompatibleS3Client(AWSCredentials credentials, AmazonS3Config config) : AmazonS3Client(credentials, config)
{
    protected override void CustomizeRuntimePipeline(RuntimePipeline pipeline)
    {
        base.CustomizeRuntimePipeline(pipeline);
        pipeline.AddHandlerAfter<Marshaller>(new OperationNameRemover());
    }

    /// <summary>Runs before the request is signed, because the signature covers the query.</summary>
    private sealed class OperationNameRemover : PipelineHandler
    {
        public override Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            executionContext.RequestContext.Request.SubResources.Remove("x-id");
            return base.InvokeAsync<T>(executionContext);
        }
    }
}
