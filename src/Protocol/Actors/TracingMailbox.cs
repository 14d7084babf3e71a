using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>Wraps a request in a <see cref="TracedRequest"/> on its sender's thread, the last place where its span is known.</summary>
internal sealed class TracingMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<TracingMailbox.Messages>
{
    public const string Id = "akka.actor.mailbox.akkakv-tracing";

    public static Config Registration =>
        ConfigurationFactory.ParseString($"{Id}.mailbox-type = \"{SerializerRegistration.TypeName(typeof(TracingMailbox))}\"");

    /// <inheritdoc/>
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Messages();

    internal sealed class Messages : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly UnboundedMessageQueue _queue = new();

        public bool HasMessages => _queue.HasMessages;

        public int Count => _queue.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            // A long-lived thread can have inherited a span that has since ended.
            if (Activity.Current is { IsStopped: false, IdFormat: ActivityIdFormat.W3C } span
                && envelope.Message is IClientRequest or ValueRequest or CorrelatedRequest)
            {
                envelope = new Envelope(new TracedRequest(envelope.Message, span.Context), envelope.Sender);
            }

            _queue.Enqueue(receiver, envelope);
        }

        public bool TryDequeue(out Envelope envelope) => _queue.TryDequeue(out envelope);

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => _queue.CleanUp(owner, deadletters);
    }
}
