using AkkaKv.Testing;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks the chart's values for pods, accounts, secrets and users. No API server is involved.</summary>
public sealed class ChartValuesTests : IDisposable
{
    private readonly ManifestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("helm")]
    public async Task Pod_values_should_reach_the_nodes_and_both_jobs()
    {
        var made = await RenderAsync("""
            image: { pullPolicy: Always }
            resources: { requests: { memory: 8Gi }, limits: { memory: 8Gi, cpu: 2 } }
            settings: { memory: 8GB }
            nodeSelector: { pool: data }
            tolerations: [{ key: data, operator: Exists }]
            affinity:
              nodeAffinity:
                requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: ssd, operator: Exists }] }] }
              podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, podAffinityTerm: { topologyKey: rack } }] }
            priorityClassName: databases
            podLabels: { build: 20270104 }
            podAnnotations: { mesh: true }
            podSecurityContext: { runAsUser: null }
            commonLabels: { team: shop }
            commonAnnotations: { owner: ann }
            users: { podAnnotations: { mesh: null } }
            backup: { enabled: true, resources: { limits: { memory: 3Gi } }, nodeSelector: { disk: large } }
            """);

        V1PodTemplateSpec[] pods = [made.Template, UsersPod(made), BackupPod(made)];
        Assert.All(pods, pod =>
        {
            Assert.Equal(("data", "data"), (pod.Spec.NodeSelector["pool"], Assert.Single(pod.Spec.Tolerations).Key));
            Assert.Equal(("databases", "Always"), (pod.Spec.PriorityClassName, pod.Spec.Containers[0].ImagePullPolicy));
            Assert.Equal(("20270104", "shop"), (pod.Metadata.Labels["build"], pod.Metadata.Labels["team"]));
            Assert.NotNull(pod.Spec.Affinity.NodeAffinity);
            Assert.True(pod.Spec.SecurityContext is { RunAsUser: null, RunAsNonRoot: true });
        });
        Assert.Equal(["8Gi", "256Mi", "3Gi"], pods.Select(pod => pod.Spec.Containers[0].Resources.Limits["memory"].ToString()));
        Assert.Equal([true, false, true], pods.Select(pod => pod.Metadata.Annotations.ContainsKey("mesh")));
        Assert.Equal([false, false, true], pods.Select(pod => pod.Spec.NodeSelector.ContainsKey("disk")));
        Assert.Equal([true, false, false], pods.Select(pod => pod.Spec.Affinity.PodAntiAffinity is not null));
        Assert.Single(made.Template.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution);
        Assert.Equal("1", made.Container.Resources.Requests["cpu"].ToString());
        Assert.All(made.All.Cast<IMetadata<V1ObjectMeta>>(), one => Assert.Equal(("shop", "ann"), (one.GetLabel("team"), one.GetAnnotation("owner"))));

        // Neither of these can change in an upgrade.
        Assert.DoesNotContain("team", made.Set.Spec.Selector.MatchLabels.Keys);
        Assert.Null(made.Set.Spec.VolumeClaimTemplates[0].Metadata.Labels);
    }

    [ProgramFact("helm")]
    public async Task Existing_secrets_should_replace_the_generated_ones()
    {
        var made = await RenderAsync("""
            secrets: { generate: true }
            adminToken: { existingSecret: akkakv-token }
            tls: { existingSecret: "2027" }
            users: { existingSecret: password }
            backup: { enabled: true, existingSecret: bucket }
            """);

        Assert.Empty(made.All.OfType<V1Secret>());
        Assert.Equal(["2027", "akkakv-token"], SecretsOf(made.Template));
        Assert.Equal(["2027", "akkakv-token", "password"], SecretsOf(UsersPod(made)));
        Assert.Equal(["2027", "akkakv-token", "bucket"], SecretsOf(BackupPod(made)));

        static IEnumerable<string> SecretsOf(V1PodTemplateSpec pod) => pod.Spec.Volumes.Select(volume => volume.Secret?.SecretName)
            .Concat(pod.Spec.Containers[0].Env.Select(variable => variable.ValueFrom?.SecretKeyRef?.Name))
            .Concat(pod.Spec.Containers[0].EnvFrom?.Select(source => source.SecretRef.Name) ?? [])
            .OfType<string>().Distinct().Order(StringComparer.Ordinal);
    }

    [ProgramFact("helm")]
    public async Task Backup_should_need_only_a_target_and_a_role_that_the_nodes_do_not_share()
    {
        var made = await RenderAsync("""
            serviceAccount: { create: false, name: nodes }
            backup:
              enabled: true
              schedule: "0 3 * * *"
              target: s3://bucket/shop
              serviceAccount: { create: true, annotations: { eks.amazonaws.com/role-arn: backups } }
            """);

        var account = Assert.Single(made.All.OfType<V1ServiceAccount>());
        Assert.Equal(("shop-akkakv-backup", "backups"), (account.Name(), account.GetAnnotation("eks.amazonaws.com/role-arn")));
        var backup = BackupPod(made).Spec;
        Assert.Equal(account.Name(), backup.ServiceAccountName);
        Assert.Contains(backup.Containers[0].Env, variable => variable is { Name: "BACKUP_TARGET", Value: "s3://bucket/shop", ValueFrom: null });
        Assert.True(backup.Containers[0].EnvFrom[0].SecretRef.Optional);
        Assert.Equal("0 3 * * *", made.All.OfType<V1CronJob>().Single().Spec.Schedule);
        Assert.Equal("nodes", made.Template.Spec.ServiceAccountName);
        Assert.Equal("nodes", made.All.OfType<V1RoleBinding>().Single().Subjects.Single().Name);
    }

    [ProgramFact("helm")]
    public async Task Narrowed_network_policy_should_admit_only_the_named_clients_and_the_jobs()
    {
        var made = await RenderAsync("""
            backup: { enabled: true }
            networkPolicy: { namespaceSelector: { matchLabels: { team: shop } }, extraClients: [{ ipBlock: { cidr: 192.0.2.0/24 } }] }
            """);

        var rules = made.All.OfType<V1NetworkPolicy>().Single().Spec.Ingress;
        var (nodes, clients) = (rules[0].FromProperty, rules[1].FromProperty);
        var selectors = nodes.Concat(clients).Select(peer => peer.NamespaceSelector).OfType<V1LabelSelector>();
        Assert.Equal(["shop", "shop"], selectors.Select(selector => selector.MatchLabels["team"]));
        Assert.DoesNotContain(nodes, peer => peer.IpBlock is not null);
        Assert.Contains(clients, peer => peer.IpBlock?.Cidr == "192.0.2.0/24");
        Assert.All([UsersPod(made), BackupPod(made)], job => Assert.Contains(clients, peer =>
            peer is { NamespaceSelector: null, PodSelector: { } pods } && pods.MatchLabels.All(job.Metadata.Labels.Contains)));
    }

    [ProgramFact("helm")]
    public async Task Network_policy_should_be_optional()
    {
        var made = await RenderAsync("networkPolicy: { enabled: false }");

        Assert.Empty(made.All.OfType<V1NetworkPolicy>());
    }

    [ProgramFact("helm")]
    public async Task Partial_backup_should_fail_the_job_without_a_retry()
    {
        var made = await RenderAsync("backup: { enabled: true }");

        var job = made.All.OfType<V1CronJob>().Single().Spec.JobTemplate.Spec;
        var rule = Assert.Single(job.PodFailurePolicy.Rules);
        Assert.Equal("FailJob", rule.Action);
        Assert.Equal(7, Assert.Single(rule.OnExitCodes.Values));
        Assert.DoesNotContain("--strict", job.Template.Spec.Containers[0].Args);
    }

    [ProgramFact("helm")]
    public async Task Size_data_center_and_seeds_should_become_node_settings()
    {
        var made = await RenderAsync("""
            tls: { enabled: false }
            users: { enabled: false }
            replicaCount: 5
            dataCenter: west
            seedNodes: ["east-0.example.test:4053", "east-1.example.test:4053"]
            networkPolicy: { extraPeers: [{ ipBlock: { cidr: 192.0.2.0/24 } }] }
            """);

        var node = made.SettingsOf();
        Assert.Equal((5, "west"), (node.Cluster.Expect, node.DataCenter));
        Assert.Equal(["east-0.example.test:4053", "east-1.example.test:4053"], node.Cluster.SeedNodes.AsEnumerable());
        Assert.Null(made.Set.Spec.Replicas);
        Assert.Equal("192.0.2.0/24", made.All.OfType<V1NetworkPolicy>().Single().Spec.Ingress[0].FromProperty[^1].IpBlock.Cidr);
    }

    [ProgramFact("helm")]
    public async Task Job_should_add_the_applications_and_never_change_the_access_mode()
    {
        var made = await RenderAsync("""
            users:
              applications:
                - { name: shop.eu, existingSecret: shop, grants: [{ right: write, prefix: "it's $(HOME)/" }, { right: read, all: true }] }
            """);

        var pod = UsersPod(made).Spec;
        string[] expected =
        [
            "until akkakv user grant root admin --all; do sleep 2; done",
            """akkakv user list --json | grep -q '"name": *"shop[.]eu"' || akkakv user add shop.eu --password-file /user-0/password""",
            $"akkakv user grant shop.eu write --prefix64 {Convert.ToBase64String("it's $(HOME)/"u8)}",
            "until akkakv user grant shop.eu read --all; do sleep 2; done",
        ];
        Assert.Equal(expected, pod.Containers[0].Args[0].TrimEnd().Split('\n')[^4..]);
        Assert.DoesNotContain("user mode", pod.Containers[0].Args[0], StringComparison.Ordinal);
        var mount = pod.Containers[0].VolumeMounts.Single(each => each.MountPath == "/user-0");
        Assert.Equal("shop", pod.Volumes.Single(volume => volume.Name == mount.Name).Secret.SecretName);
    }

    [ProgramFact("helm")]
    public async Task Cluster_without_backup_alerts_should_label_its_metrics()
    {
        const string Label = """targetLabel: backups, replacement: "off" """;

        Assert.Contains(Label, (await TemplateAsync("monitoring: { podMonitor: true, backupAlerts: false }")).Output, StringComparison.Ordinal);
        Assert.DoesNotContain(Label, (await TemplateAsync("monitoring: { podMonitor: true }")).Output, StringComparison.Ordinal);
    }

    [ProgramTheory("helm")]
    [InlineData("settings: { memory: 2GiB }")]
    [InlineData("settings: { memory: 75% }")]
    [InlineData("{ settings: { memory: 8GiB }, resources: { requests: { memory: 8Gi }, limits: null } }")]
    public async Task Memory_within_the_limit_should_be_accepted(string values) =>
        Assert.Contains((await RenderAsync(values)).Container.Env, variable => variable.Name == "AKKAKV__MEMORY");

    [ProgramTheory("helm")]
    [InlineData("resources: { requests: { memory: 8Gi } }", "exceeds its limit of 2Gi. Raise resources.limits.memory")]
    [InlineData("resources: { limits: { cpu: 500m } }", "Raise resources.limits.cpu")]
    [InlineData("resources: { limits: { memory: 8GB } }", "8GB is not a Kubernetes quantity")]
    [InlineData("statefulSet: { spec: { template: { spec: { containers: [{ name: akkakv, resources: { requests: { memory: 3G } } }] } } } }", "exceeds")]
    [InlineData("backup: { enabled: true, resources: { requests: { memory: 1.5Gi } } }", "Raise backup.resources.limits.memory")]
    [InlineData("users: { resources: { requests: { memory: 1Gi } } }", "Raise users.resources.limits.memory")]
    [InlineData("settings: { memory: 8GiB }", "The memory budget of 8GiB exceeds the container's limit of 2Gi")]
    [InlineData("settings: { memory: 2147483649 }", "The memory budget")]
    [InlineData("{ settings: { memory: 4G }, resources: { limits: { memory: 4G } } }", "The memory budget")]
    [InlineData("replicaCount: 2", "/replicaCount")]
    [InlineData("{ replicaCount: 4, zones: [a, b, c] }", "multiple of the number of zones")]
    [InlineData("{ replicaCount: 12, zones: [a, b, c], autoscale: { enabled: true } }", "between autoscale.least and autoscale.most")]
    [InlineData("podLabels: { app.kubernetes.io/name: shop }", "selects its pods by the label")]
    [InlineData("serviceAccount: { create: false }", "set serviceAccount.name")]
    [InlineData("backup: { enabled: true, serviceAccount: { annotations: { a: b } } }", "needs backup.serviceAccount.create=true")]
    [InlineData("tls: { existingSecret: ours, certManager: { enabled: true } }", "but not both")]
    [InlineData("users: { applications: [{ name: root, existingSecret: a }] }", "already declared")]
    [InlineData("users: { applications: [{ name: 'a b', existingSecret: a }] }", "/users/applications/0/name")]
    [InlineData("users: { applications: [{ name: a, existingSecret: a, grants: [{ right: write }] }] }", "has no prefix")]
    [InlineData("users: { applications: [{ name: a, existingSecret: a, grants: [{ right: write, prefix: '' }] }] }", "has no prefix")]
    [InlineData("users: { applications: [{ name: a, existingSecret: a, grants: [{ right: write, prefix: null }] }] }", "/grants/0/prefix")]
    [InlineData("users: { applications: [{ name: a, existingSecret: a, grants: [{ right: write, all: false }] }] }", "has no prefix")]
    [InlineData("users: { applications: [{ name: a, existingSecret: a, grants: [{ right: write, prefix: a/, all: true }] }] }", "has both")]
    [InlineData("users: { enabled: }", "users.enabled must be true or false")]
    [InlineData("users: { enabled: false, applications: [{ name: a, existingSecret: a }] }", "needs users.enabled=true")]
    public async Task Values_that_cannot_work_should_be_rejected(string values, string message)
    {
        var (exitCode, _, error) = await TemplateAsync(values);

        Assert.NotEqual(0, exitCode);
        Assert.Contains(message, error, StringComparison.Ordinal);
    }

    private static V1PodTemplateSpec UsersPod(Manifests made) => made.All.OfType<V1Job>().Single().Spec.Template;

    private static V1PodTemplateSpec BackupPod(Manifests made) => made.All.OfType<V1CronJob>().Single().Spec.JobTemplate.Spec.Template;

    private Task<(int ExitCode, string Output, string Error)> TemplateAsync(string values) =>
        Command.TryRunAsync(Chart.Helm(_folder["no-config"], ["template", "shop", Chart.Folder, "-n", "akkakv", "--values=-"]), values);

    private async Task<Manifests> RenderAsync(string values)
    {
        var (exitCode, output, error) = await TemplateAsync(values);
        Assert.True(exitCode == 0, error);
        // Without secrets, the output has a document that contains only a comment.
        return Manifests.Parse(string.Join("\n---\n", output.Split("\n---\n").Where(document => document.Contains("kind:", StringComparison.Ordinal))));
    }
}
