using k8s;
using k8s.Models;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cluster.Tests.Deployment;

/// <summary>The chart in deploy/helm renders the manifests, which have tests of their own, with its values.</summary>
public sealed class HelmTests
{
    private static readonly string Chart = Path.Combine(Repository.Root, "deploy", "helm");

    [HelmFact]
    public async Task Its_values_change_the_manifests()
    {
        var all = await RenderAsync(
            "--namespace", "prod", "--set", "image=r.example/kv:2", "--set", "storage.size=5Gi",
            "--set", "storage.class=fast", "--set", "secret=mine", "--set", "options.ORLEANSKV_LOG__FORMAT=json");
        var nodes = all.OfType<V1StatefulSet>().Single().Spec;
        var node = nodes.Template.Spec.Containers.Single();
        Assert.Equal("r.example/kv:2", node.Image);
        Assert.Contains(node.Env, option => option is { Name: "ORLEANSKV_LOG__FORMAT", Value: "json" });
        Assert.Contains(node.Env, option => option.Name == "ORLEANSKV_TLS__FIRSTTOKEN_FILE");
        Assert.Contains(nodes.Template.Spec.Volumes, volume => volume.Secret?.SecretName == "mine");
        var disk = nodes.VolumeClaimTemplates.Single().Spec;
        Assert.Equal("fast", disk.StorageClassName);
        Assert.Equal(new ResourceQuantity("5Gi"), disk.Resources.Requests["storage"]);
        Assert.Contains("orleanskv-clients.prod.svc", all.OfType<V1ConfigMap>().Single().Data["cluster.json"]);
    }

    [HelmFact]
    public async Task Without_values_it_has_everything_that_the_manifests_have()
    {
        var all = await RenderAsync();
        Assert.Equal(2, all.OfType<V1Service>().Count());
        Assert.Single(all.OfType<V1PodDisruptionBudget>());
        var nodes = all.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal(("Parallel", "OnDelete"), (nodes.PodManagementPolicy, nodes.UpdateStrategy.Type));
        var volumes = nodes.Template.Spec.Volumes;
        Assert.Contains(volumes, v => v.ConfigMap?.Name == all.OfType<V1ConfigMap>().Single().Name());
    }

    [HelmFact]
    public async Task Replicas_changes_the_pods_and_the_cluster_file_and_makes_no_pod_outdated()
    {
        var (three, five) = (await RenderAsync(), await RenderAsync("--set", "replicas=5"));
        V1StatefulSetSpec Nodes(List<object> all) => all.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal((3, 5), (Nodes(three).Replicas, Nodes(five).Replicas));
        Assert.Equal(KubernetesYaml.Serialize(Nodes(three).Template), KubernetesYaml.Serialize(Nodes(five).Template));
        using var folder = new TempFolder();
        await File.WriteAllTextAsync(folder["file"], five.OfType<V1ConfigMap>().Single().Data["cluster.json"]);
        var file = ClusterSettings.Read(folder["file"]);
        Assert.Equal(("orleanskv-4.orleanskv:3100", "prod"), (file.Nodes[NodeId.Parse("E")].Peer, file.Tls?.Cluster));
        var refused = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, "--set", "replicas=8"]));
        Assert.Contains("replicas is 8: use 1 to 7", refused.Error);
    }

    [HelmFact]
    public async Task Restore_mounts_the_volume_of_a_backup_and_names_the_file_to_the_nodes()
    {
        string[] file = ["--set", "restore.file=daily/kv.backup"];
        var all = await RenderAsync([.. file, "--set", "restore.volume.persistentVolumeClaim.claimName=backups"]);
        var pod = all.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        var volume = pod.Volumes.Single(v => v.PersistentVolumeClaim?.ClaimName == "backups");
        var mount = pod.Containers.Single().VolumeMounts.Single(m => m.Name == volume.Name);
        var option = pod.Containers.Single().Env.Single(e => e.Name == "ORLEANSKV_RESTORE");
        Assert.Equal(($"{mount.MountPath}/daily/kv.backup", true), (option.Value, mount.ReadOnlyProperty));
        var refused = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, .. file]));
        Assert.Contains("restore needs both values", refused.Error);
    }

    private static async Task<List<object>> RenderAsync(params string[] options)
    {
        var run = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, .. options]));
        Assert.True(run.Code == 0, run.Error);
        return KubernetesYaml.LoadAllFromString(run.Output, strict: true);
    }
}

public sealed class HelmFactAttribute : TierFactAttribute
{
    public HelmFactAttribute() : base(2) => Skip = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Any(folder => File.Exists(Path.Combine(folder, "helm"))) ? null : "helm is not installed.";
}
